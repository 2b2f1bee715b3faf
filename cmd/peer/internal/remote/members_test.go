package remote

import (
	"slices"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestAContextLeavesOutMembers(t *testing.T) {
	got := contextOf(&apiv1.MachinesResponse{Machines: []*apiv1.MachineInfo{
		{Address: "192.0.2.1", Self: true}, {Address: "192.0.2.2", Rank: apiv1.RankMember}, {Address: "192.0.2.3", Rank: apiv1.RankManager},
	}}, []Host{"root@m1"})
	if !slices.Equal(got.Hosts, []Host{"root@m1", "root@192.0.2.3"}) {
		t.Errorf("the hosts are %v", got.Hosts)
	}
}
