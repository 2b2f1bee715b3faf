package machine

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

type anyCluster = lifecycle.Cluster

// fleet is a cluster of machines that are named after their states.
type fleet struct {
	anyCluster
	names []string
}

func (fleet) UpToDate() bool                           { return false }
func (fleet) Belongs(name string) bool                 { return name != "removed" }
func (fleet) Follow(api.Key) (*lifecycle.Object, bool) { return nil, false }
func (fleet) Member(name string) lifecycle.Member {
	return lifecycle.Member{Untrusted: name == "member"}
}

func (f fleet) Objects(kind string) (list []*lifecycle.Object) {
	for _, name := range f.names {
		inventory := api.Fields{"status.version": `"1"`, level.Field: api.Int(level.Latest())}
		if name == "old" {
			inventory[level.Field] = api.Int(level.Retention - 1)
		}
		list = append(list, &lifecycle.Object{
			Key: api.Key{Kind: kind, Name: name}, Fields: api.Fields{"lifecycle.target": api.Str(name)},
			Results: map[string]lifecycle.Result{"inventory": {Outputs: inventory}},
		})
	}
	return list
}

func TestADrainHandsImagesToTheManagersThatStay(t *testing.T) {
	for _, tt := range []struct {
		machines []string // the first is the one in question
		want     string
	}{
		{[]string{"drained", "member", "removed", "ready"}, api.List("ready")},
		{[]string{"drained", "member"}, ""},
		{[]string{"drained", "ready", "old"}, ""},
		{[]string{"ready", "other"}, ""},
	} {
		c := fleet{names: tt.machines}
		if got := deriveHandover(c.Objects("Machine")[0], c)[derivedTakers]; got != tt.want {
			t.Errorf("%v: the takers are %q, want %q", tt.machines, got, tt.want)
		}
	}
}

func TestAMachineWithoutARuntimeCanBeDrained(t *testing.T) {
	c := fleet{names: []string{"drained", "ready"}}
	broken := c.Objects("Machine")[0]
	broken.Results["runtime"] = lifecycle.Result{Phase: lifecycle.PhaseFailed, Code: api.RuntimeUnavailable}
	if got := deriveHandover(broken, c); got != nil {
		t.Errorf("the drain waits for a handover with %v", got)
	}
}
