package cli

import (
	"context"
	"errors"
	"slices"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func podAt(verdict, goal string, steps ...*apiv1.StepStatus) *apiv1.ObjectState {
	return &apiv1.ObjectState{Object: &apiv1.Object{Key: web(), Verdict: verdict}, Goal: goal, Steps: steps}
}

func gone() *apiv1.ObjectState {
	return &apiv1.ObjectState{Object: &apiv1.Object{Key: web()}, Gone: true}
}

func stepIs(name, state string) *apiv1.StepStatus { return &apiv1.StepStatus{Step: name, State: state} }

// watching returns a peer that sends states, and then nothing more.
func watching(states ...*apiv1.ObjectState) *fake {
	return &fake{
		watch: func(ctx context.Context, s *connect.ServerStream[apiv1.ObjectState]) error {
			for _, st := range states {
				if err := s.Send(st); err != nil {
					return err
				}
			}
			<-ctx.Done()
			return nil
		},
		why: func(*apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
			return &apiv1.WhyResponse{Verdict: "blocked", Sentence: "pod/web: schedule: no room"}, nil
		},
	}
}

func TestWaitEndsWhenItHolds(t *testing.T) {
	starting := podAt("progressing", "ready", stepIs("image", "done"), stepIs("ready", "waiting"))
	stale := podAt("progressing", "ready", stepIs("image", "done"), &apiv1.StepStatus{Step: "ready", State: "done", Dirty: true})
	ready := podAt("converged", "ready", stepIs("image", "done"), stepIs("ready", "done"))
	stopping := podAt("progressing", "stopped", stepIs("ready", "undoing"))
	stopped := podAt("converged", "stopped", stepIs("ready", "idle"))
	for word, states := range map[string][]*apiv1.ObjectState{
		"ready":     {gone(), starting, stale, ready},
		"image":     {gone(), starting},
		"converged": {starting, ready},
		"stopped":   {ready, stopping, stopped},
		"deleted":   {ready, gone()},
	} {
		last := states[len(states)-1]
		for _, s := range states[:len(states)-1] {
			if met, err := client.Holds(s, word); met || err != nil {
				t.Errorf("--for %s holds at %v (%v)", word, s, err)
			}
		}
		if met, err := client.Holds(last, word); !met || err != nil {
			t.Errorf("--for %s does not hold at %v (%v)", word, last, err)
		}
		watching(states...).run(t, "wait", "web", "--for", word).wantOut(t)
	}
	watching(gone()).run(t, "wait", "web", "--for", "deleted").wantOut(t)
}

// Waiting for a pod that failed permanently ends with an error at once.
func TestWaitFailsWithThePod(t *testing.T) {
	ended := podAt("blocked", "ready", stepIs("container", "done"),
		&apiv1.StepStatus{Step: "ready", State: "blocked", Code: api.ContainerExited, Message: "container app exited with code 2, and won't be restarted"})
	for _, word := range []string{"ready", "converged", "completed"} {
		watching(ended).run(t, "wait", "web", "--for", word).wantErr(t, exit.Error, "pod/web: container app exited with code 2")
	}
	running := podAt("converged", "ready", stepIs("ready", "done"))
	completed := podAt("converged", "ready", stepIs("ready", "done"))
	completed.Object.Phase = "completed"
	if met, err := client.Holds(running, "completed"); met || err != nil {
		t.Errorf("a pod that runs is completed: %t, %v", met, err)
	}
	watching(running, completed).run(t, "wait", "web", "--for", "completed").wantOut(t)
}

func TestWaitGivesUp(t *testing.T) {
	waiting := podAt("blocked", "ready", stepIs("ready", "waiting"))
	o := watching(waiting).run(t, "wait", "web", "--timeout", "50ms")
	o.wantErr(t, exit.TimedOut, "blocked: pod/web: schedule: no room", "peer: web is not ready after 50ms")
	watching(waiting).run(t, "wait", "web", "--for", "reddy").
		wantErr(t, exit.Error, "pod/web has no such target or step; use converged, completed, deleted, ready")
	watching(waiting, gone()).run(t, "wait", "web").wantErr(t, exit.Error, "pod/web was deleted in the meantime")
}

// `get -w` prints the current objects, then each change, until the peer ends. It passes the selected authors to
// the peer.
func TestGetWatches(t *testing.T) {
	f := &fake{watch: func(_ context.Context, s *connect.ServerStream[apiv1.ObjectState]) error {
		ready := podAt("converged", "ready")
		ready.Object.Rev, ready.Object.Phase = "3", "ready"
		return errors.Join(s.Send(ready), s.Send(gone()))
	}}
	o := f.run(t, "get", "pods", "-w", "--by", "user:*", "--not-by", "user:bob")
	o.wantErr(t, exit.Error, "the peer stopped")
	if want := "15:09:26.000 pod/web revision 3: converged, ready\n15:09:26.000 pod/web gone\n"; o.out != want {
		t.Errorf("got %q, want %q", o.out, want)
	}
	if r := f.watched; r.GetKind() != "Pod" || !slices.Equal(r.GetBy(), []string{"user:*"}) || !slices.Equal(r.GetNotBy(), []string{"user:bob"}) {
		t.Errorf("the peer was asked for %v", r)
	}
	f.run(t, "get", "pods", "--by", "user:*").wantErr(t, exit.Error, "-w")
	if o := f.run(t, "get", "pods", "-w", "-o", "name"); o.out != "pod/web\npod/web\n" {
		t.Errorf("by name: %q", o.out)
	}
}

func TestWaitEndsIfTheObjectCantGetThere(t *testing.T) {
	of := func(kind string, fields api.Fields) *fake {
		state := podAt("converged", "ready", &apiv1.StepStatus{Step: "ready", State: "done", Target: true})
		state.Object.Key.Kind, state.Object.Fields = kind, fields
		return watching(state)
	}
	of("Job", nil).run(t, "wait", "job/web", "--for", "stopped").wantErr(t, exit.Error, "job/web is never stopped")
	of("Pod", nil).run(t, "wait", "web", "--for", "drained").wantErr(t, exit.Error, "pod/web is never drained")
	of("Service", nil).run(t, "wait", "service/web", "--for", "completed").wantErr(t, exit.Error, "only jobs, deployments and pods do")
	of("Pod", api.Fields{"spec.restart": api.Str("always")}).run(t, "wait", "web", "--for", "completed").
		wantErr(t, exit.Error, "pod/web never completes", "restart: always")
}
