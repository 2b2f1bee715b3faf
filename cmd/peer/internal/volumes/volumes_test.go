package volumes

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/volume"
)

func TestARecoveryWaitsForPodsAndSaysThatItsRequestStays(t *testing.T) {
	step := &apiv1.StepStatus{Step: volume.StepHold, State: "retrying", Code: api.UndoFailed, Failures: 8}
	if failed(step, time.Second) {
		t.Error("the command ends while the pods stop")
	}

	var s state
	s.Claim.Machine, s.Request = "m1", volume.Request{Machine: "m2", From: "2"}
	if err := s.failure(step); !failed(step, holdPatience) || !strings.Contains(err.Error(), "The request stays") {
		t.Errorf("after %s: %v", holdPatience, err)
	}
}

func TestAMoveNamesTheVolumeThatHoldsItUp(t *testing.T) {
	sending := func(name, state, machine string) *apiv1.ObjectState {
		return &apiv1.ObjectState{
			Object: &apiv1.Object{Key: &apiv1.Key{Kind: "Volume", Namespace: "shop", Name: name}},
			Steps:  []*apiv1.StepStatus{{Step: "send", State: state, Machine: machine, Message: "m2 has no room"}},
		}
	}

	all := []*apiv1.ObjectState{sending("a", "done", "m1"), sending("b", "retrying", "m3"), sending("c", "retrying", "m1")}
	if got := failedSend(all, "m1"); got != "volume/shop/c: send on m1: m2 has no room" {
		t.Errorf("got %q", got)
	}
}
