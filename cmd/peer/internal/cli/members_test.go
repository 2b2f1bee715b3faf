package cli

import (
	"context"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func (*fake) DemoteMachine(context.Context, *apiv1.DemoteMachineRequest) (*apiv1.DemoteMachineResponse, error) {
	return &apiv1.DemoteMachineResponse{}, nil
}

func TestAManagersTokenIsNotPrintedForAMember(t *testing.T) {
	knowsRanks := false
	f := &fake{invite: func(r *apiv1.InviteRequest) (*apiv1.InviteResponse, error) {
		return &apiv1.InviteResponse{JoinLine: "peer join --token T", Member: knowsRanks && r.GetMember()}, nil
	}}
	o := f.run(t, "invite", "--member")
	if o.wantErr(t, exit.Error, "too old"); o.out != "" {
		t.Errorf("the output is %q", o.out)
	}

	knowsRanks = true
	f.run(t, "invite", "--member").wantOut(t, "peer join --token T\n")
}

func TestDemoteWarnsAboutSecrets(t *testing.T) {
	o := new(fake).run(t, "machine", "demote", "machine/m3")
	o.wantOut(t, "machine/m3 demoted\n")
	o.wantErr(t, exit.OK, "m3 has had the values of all secrets")
}

func TestMachinesShowTheirRankOnceThereIsAMember(t *testing.T) {
	for rank, shown := range map[string]bool{apiv1.RankManager: false, apiv1.RankMember: true} {
		f := &fake{machines: func() (*apiv1.MachinesResponse, error) {
			return &apiv1.MachinesResponse{Machines: []*apiv1.MachineInfo{{Name: "m1", Rank: apiv1.RankManager}, {Name: "m2", Rank: rank}}}, nil
		}}
		if out := f.run(t, "machine", "ls").out; strings.Contains(out, "RANK\n") != shown || strings.HasSuffix(out, rank+"\n") != shown {
			t.Errorf("with a %s:\n%s", rank, out)
		}
	}
}
