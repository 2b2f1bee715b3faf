package pod

import (
	"context"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/kindtest"
)

// guardedHost records which pods are guarded.
type guardedHost struct {
	*kindtest.Host
	guarded map[string]bool
}

func (h guardedHost) Leases() host.Leases { return h }

func (h guardedHost) Hold(_ context.Context, podID string) (host.Lease, error) {
	h.guarded[podID] = true
	return host.Lease{ID: podID, Held: true, Fence: 7}, nil
}

func (h guardedHost) Tell(host.Lease) {}

func (h guardedHost) Drop(podID string) error {
	delete(h.guarded, podID)
	return nil
}

// TestGuardEndsWithTheNeedForIt shows that the guard is removed when a pod no longer needs a lease,
// and when it is stopped, whatever its spec says by then.
func TestGuardEndsWithTheNeedForIt(t *testing.T) {
	leased := kindtest.Inputs(api.Fields{"spec.containers.app.image": `"x"`, "spec.onLoss": api.Str(LossFailover)})
	free := kindtest.Inputs(api.Fields{"spec.containers.app.image": `"x"`, "spec.onLoss": api.Str(LossReplace)})
	h := guardedHost{kindtest.NewHost(), map[string]bool{}}
	for _, end := range []func() error{
		func() error { _, err := start(context.Background(), h, free); return err },
		func() error { return stop(context.Background(), h, free) },
	} {
		if _, err := start(context.Background(), h, leased); err != nil || !h.guarded[leased.ID] {
			t.Fatalf("a leased pod is not guarded: %v", err)
		}
		if err := end(); err != nil || h.guarded[leased.ID] {
			t.Errorf("the pod needs no lease any more, and is guarded: %v, %v", h.guarded, err)
		}
	}
}

func (h guardedHost) Await(context.Context, string) (host.Lease, error) { return host.Lease{}, nil }

// After a restore, a new machine may have the name of the one that started the pod.
func TestJobDoesNotStartOnAnotherMachineOfTheSameName(t *testing.T) {
	in := kindtest.Inputs(api.Fields{"spec.containers.app.image": `"x"`, FieldTicket: `"rev1-0"`})
	in.Done, in.Previous = true, api.Fields{"status.running": "true", "status.setting": `"of the old machine"`}
	out, err := start(context.Background(), guardedHost{kindtest.NewHost(), map[string]bool{}}, in)
	if _, code := FailedExit(out); code != ExitUnknown {
		t.Errorf("got %v, %v", out, err)
	}
}
