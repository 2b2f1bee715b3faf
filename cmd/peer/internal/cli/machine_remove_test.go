package cli

import (
	"errors"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/peer/audit"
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

func TestRemovalListsTheSecretsThatTheMachineHad(t *testing.T) {
	objects := map[string][]*apiv1.Object{}
	for name, spec := range map[string]api.Fields{
		"bank": {selector.FieldManagersOnly: "true"},
		"shop": {selector.FieldRequire + ".zone": `"eu"`},
	} {
		objects["Namespace"] = append(objects["Namespace"], &apiv1.Object{Key: &apiv1.Key{Kind: "Namespace", Name: name}, Fields: spec})
		objects["Secret"] = append(objects["Secret"], &apiv1.Object{Key: &apiv1.Key{Kind: "Secret", Namespace: name, Name: "db"}})
	}
	eu := map[string]string{"zone": "eu"}
	f := &fake{
		get: func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
			return &apiv1.GetResponse{Objects: objects[r.GetKind()]}, nil
		},
		machines: func() (*apiv1.MachinesResponse, error) {
			return &apiv1.MachinesResponse{Machines: []*apiv1.MachineInfo{
				{Name: "manager"}, {Name: "demoted", Rank: apiv1.RankMember}, {Name: "unknown", Rank: apiv1.RankMember},
				{Name: "labelled", Rank: apiv1.RankMember, Labels: eu}, {Name: "plain", Rank: apiv1.RankMember},
			}}, nil
		},
		history: func(r *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error) {
			switch r.GetKey().GetName() {
			case "demoted":
				return &apiv1.HistoryResponse{Entries: []*apiv1.HistoryEntry{{Message: audit.Demoted}}}, nil
			case "unknown":
				return nil, errors.New("no answer")
			}
			return &apiv1.HistoryResponse{}, nil
		},
		remove: func(*apiv1.RemoveMachineRequest) (*apiv1.RemoveMachineResponse, error) {
			return &apiv1.RemoveMachineResponse{}, nil
		},
	}

	for machine, want := range map[string]int{"manager": 2, "demoted": 2, "unknown": 2, "labelled": 1, "plain": 0} {
		said := f.run(t, "machine", "remove", machine).errs
		if strings.Count(said, "  secret/") != want || strings.Contains(said, "an earlier rule") != (want < 2) {
			t.Errorf("%s had %d secrets: %q", machine, want, said)
		}
	}
}

func TestNoQuestionBeforeTheDemotionOfAMember(t *testing.T) {
	f := &fake{machines: func() (*apiv1.MachinesResponse, error) {
		return &apiv1.MachinesResponse{Machines: []*apiv1.MachineInfo{{Name: "m3"}, {Name: "m4", Rank: apiv1.RankMember}}}, nil
	}}
	for name, asks := range map[string]bool{"m3": true, "m4": false} {
		keyboard, terminal := openTerminal(t)
		if _, err := keyboard.WriteString("n\n"); err != nil {
			t.Fatal(err)
		}
		o := execute(t, f.serve(t), typed{args: []string{"machine", "demote", name}, in: terminal})
		if strings.Contains(o.errs, "permanently?") != asks {
			t.Errorf("%s: it said %q", name, o.errs)
		}
	}
}
