package loops

import (
	"context"
	"errors"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

func TestProgramsCall(t *testing.T) {
	p := &Sessions{}
	in := lifecycle.Inputs{Key: api.Key{Kind: "Pod", Name: "web"}, Machine: "m1", Fields: api.Fields{"spec.a": "1"}, Attempt: 3}
	_, err := p.Call(t.Context(), host.LoopCall{Loop: "audit", Step: "check", Inputs: in})
	if f := (*lifecycle.Error)(nil); !errors.As(err, &f) || f.Code != api.LoopDetached || !f.Wait {
		t.Fatalf("a loop that is not attached: %v", err)
	}
	s, err := p.Attach("audit")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Attach("audit"); api.CodeOf(err) != api.AlreadyExists {
		t.Errorf("a second program of one loop: %v", err)
	}
	go func() {
		call := <-s.Calls
		s.Finish(&apiv1.StepResult{Id: call.GetId() + 1}) // answers no call
		s.Finish(&apiv1.StepResult{Id: call.GetId(), Outputs: call.GetFields()})
	}()
	out, err := p.Call(t.Context(), host.LoopCall{Loop: "audit", Step: "check", Inputs: in})
	if err != nil || out["spec.a"] != "1" {
		t.Errorf("the call ended with %v, %v", out, err)
	}
	go func() {
		call := <-s.Calls
		s.Finish(&apiv1.StepResult{Id: call.GetId(), Message: "not that image", Wait: true, Code: "Untrusted"})
	}()
	_, err = p.Call(t.Context(), host.LoopCall{Loop: "audit", Step: "check", Inputs: in})
	if f := (*lifecycle.Error)(nil); !errors.As(err, &f) || f.Code != "Untrusted" || !f.Wait || f.Message != "not that image" {
		t.Errorf("a failed call ended with %v", err)
	}
}

// A program learns when its answer is no longer needed, and a call ends when its program disconnects.
func TestProgramsEndCalls(t *testing.T) {
	p := &Sessions{}
	s, err := p.Attach("audit")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	cancelled := make(chan uint64, 1)
	go func() {
		call := <-s.Calls
		if next := <-s.Calls; next.GetCancel() && next.GetId() == call.GetId() {
			cancelled <- next.GetId()
		}
	}()
	if _, err := p.Call(ctx, host.LoopCall{Loop: "audit", Step: "check", Inputs: lifecycle.Inputs{}}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a call past its deadline ended with %v", err)
	}
	<-cancelled
	go func() {
		<-s.Calls
		p.Detach(s)
	}()
	_, err = p.Call(t.Context(), host.LoopCall{Loop: "audit", Step: "check", Inputs: lifecycle.Inputs{Machine: "m1"}})
	if f := (*lifecycle.Error)(nil); !errors.As(err, &f) || f.Code != api.LoopDetached {
		t.Errorf("a program that went away: %v", err)
	}
	if len(s.pending) != 0 {
		t.Errorf("%d calls are still waited for", len(s.pending))
	}
}
