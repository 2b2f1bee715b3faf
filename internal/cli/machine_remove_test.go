package cli

import (
	"errors"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestNoQuestionBeforeARemovalThatIsRefused(t *testing.T) {
	for _, allowed := range []bool{true, false} {
		f := &fake{
			can: func(*apiv1.CanRequest) (*apiv1.CanResponse, error) { return &apiv1.CanResponse{Allowed: allowed}, nil },
			machines: func() (*apiv1.MachinesResponse, error) {
				return &apiv1.MachinesResponse{Machines: []*apiv1.MachineInfo{{Name: "m3"}}}, nil
			},
			remove: func(*apiv1.RemoveMachineRequest) (*apiv1.RemoveMachineResponse, error) {
				return nil, errors.New("bob may not")
			},
		}
		keyboard, terminal := openTerminal(t)
		if _, err := keyboard.WriteString("n\n"); err != nil {
			t.Fatal(err)
		}

		o := execute(t, f.serve(t), typed{args: []string{"machine", "remove", "m3"}, in: terminal})
		if strings.Contains(o.errs, "permanently?") != allowed || strings.Contains(o.errs, "bob may not") == allowed {
			t.Errorf("allowed: %v; it said %q", allowed, o.errs)
		}
	}
}

func TestAuditTrailOfAUser(t *testing.T) {
	f := &fake{history: func(r *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error) {
		if r.GetKey().GetKind() != "User" || r.GetKey().GetName() != "bob" {
			t.Errorf("asked for %v", r.GetKey())
		}
		return &apiv1.HistoryResponse{Audit: true}, nil
	}}
	f.run(t, "history", "user/bob", "--audit").wantOut(t)
}
