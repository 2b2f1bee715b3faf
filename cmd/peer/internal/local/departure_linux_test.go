package local

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestADepartureNeedsAManager(t *testing.T) {
	self, member := &apiv1.MachineInfo{Self: true}, &apiv1.MachineInfo{Rank: apiv1.RankMember, Connected: true}
	for name, c := range map[string]struct {
		machines []*apiv1.MachineInfo
		want     bool
	}{
		"alone":          {[]*apiv1.MachineInfo{self}, true},
		"with a manager": {[]*apiv1.MachineInfo{self, {Rank: apiv1.RankManager, Connected: true}}, true},
		"only members":   {[]*apiv1.MachineInfo{self, member, {Rank: apiv1.RankManager}}, false},
	} {
		if got := reachesManager(c.machines); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
