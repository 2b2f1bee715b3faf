package level_test

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

// oneMachine is a cluster of the machine m1.
type oneMachine struct {
	cluster
	status         api.Fields
	alive, belongs bool
}

func (c oneMachine) Belongs(string) bool { return c.belongs }

func (c oneMachine) Member(string) lifecycle.Member { return lifecycle.Member{Alive: c.alive} }

func (c oneMachine) Objects(kind string) []*lifecycle.Object {
	results := map[string]lifecycle.Result{"inventory": {Outputs: c.status}}
	return []*lifecycle.Object{{Key: api.Key{Kind: kind, Name: "m1"}, Results: results}}
}

func TestOnlyARunningPeerBelowTheFloorIsRefused(t *testing.T) {
	old := api.Fields{"status.version": `"0.3.0"`, level.Field: api.Int(level.Floor - 1)}
	previous := api.Fields{"status.version": `"0.4.0"`, level.Field: api.Int(level.Floor)}
	for name, tt := range map[string]struct {
		cluster oneMachine
		refused bool
	}{
		"too old":              {oneMachine{status: old, alive: true, belongs: true}, true},
		"too old, and silent":  {oneMachine{status: old, belongs: true}, false},
		"too old, and removed": {oneMachine{status: old, alive: true}, false},
		"the previous release": {oneMachine{status: previous, alive: true, belongs: true}, false},
		"no report yet":        {oneMachine{alive: true, belongs: true}, false},
	} {
		err := level.CheckFloor(tt.cluster)
		if (err != nil) != tt.refused {
			t.Errorf("%s: got %v; want a refusal: %t", name, err, tt.refused)
		}
		if err != nil && (!strings.Contains(err.Message, "m1 runs 0.3.0") || !strings.Contains(err.Message, "all machines to 0.4.0")) {
			t.Errorf("%s: %q lacks the machine or the step", name, err.Message)
		}
	}
}

func TestOnlyAReportShowsThatAClusterReachesTheFloor(t *testing.T) {
	for reported, want := range map[int]bool{0: false, level.Floor - 1: false, level.Floor: true, level.Latest(): true} {
		if got := level.ReachesFloor(oneMachine{status: api.Fields{level.Field: api.Int(reported)}}); got != want {
			t.Errorf("level %d: got %t, want %t", reported, got, want)
		}
	}
}
