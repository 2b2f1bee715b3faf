package sim

import (
	"context"
	"time"

	"starling.dev/starling/host"
	"starling.dev/starling/kinds/pod"
)

// boot returns the machine's boot-time clock, which never jumps. The simulation does not reset it
// at a boot. That makes no difference, since no pod with a lease survives the boot.
func (m *machine) boot() time.Duration { return time.Second + m.w.now }

// guard simulates the process beside a leased pod, like oci.RunGuard. It knows only the pod and a
// deadline. It outlives the peer, and ends when its deadline is removed.
type guard struct{ until time.Duration }

// killAgain is how often a guard kills again after the deadline.
const killAgain = time.Second

// The host implements host.Leases, like oci.Leases on a real machine.

func (h *simHost) Leases() host.Leases { return h }

// Await returns the lease that the peer has reported since its start.
func (h *simHost) Await(_ context.Context, id string) (host.Lease, error) {
	l := h.leases[id]
	if !l.Held || h.m.boot() >= l.Until {
		h.m.w.sometimes("a machine without its lease waits")
		return l, host.NotHeld(l)
	}
	return l, nil
}

// Hold also guards the pod.
func (h *simHost) Hold(ctx context.Context, podID string) (host.Lease, error) {
	l, err := h.Await(ctx, podID)
	if err != nil {
		return l, err
	}
	if g := h.guards[podID]; g != nil {
		g.until = l.Until
		return l, nil
	}
	g := &guard{l.Until}
	h.guards[podID] = g
	h.watch(podID, g)
	return l, nil
}

// Tell stores the lease, and passes its end to the guard.
func (h *simHost) Tell(l host.Lease) {
	h.leases[l.ID] = l
	if !l.Held {
		return
	}
	h.m.w.sometimes("a lease is granted")
	if g := h.guards[l.ID]; g != nil {
		g.until = l.Until
	}
}

func (h *simHost) Drop(podID string) error {
	delete(h.leases, podID)
	delete(h.guards, podID)
	return nil
}

// watch kills the pod's containers after the deadline, whether the peer runs or not, and whether
// the pod still needs a lease or not.
func (h *simHost) watch(podID string, g *guard) {
	if h.guards[podID] != g || h.m.w.hooks.unguarded {
		return
	}
	left := g.until - h.m.boot()
	if in := h.pods[podID]; left <= 0 && in != nil && in.runs() {
		h.m.w.say("%s: the lease of %s is over; its guard kills it", h.m.name, in.name)
		h.m.w.sometimes("a guard kills")
		if !fenced(in) {
			h.m.w.fail(7, "%s: the guard of %s kills it, which needs no lease", h.m.name, in.name)
		}
		for _, name := range sortedIDs(in.containers) {
			h.exit(in, in.containers[name], 137)
		}
	}
	h.m.w.after(max(left, killAgain), func() { h.watch(podID, g) })
}

// fenced reports whether a pod was started with a lease.
func fenced(in *instance) bool {
	for _, c := range in.containers {
		if c.spec.Env[pod.FenceVariable] != "" {
			return true
		}
	}
	return false
}
