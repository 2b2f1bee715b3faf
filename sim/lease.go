package sim

import (
	"context"
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
)

// bootClock is a machine's boot-time clock, which never jumps.
type bootClock struct {
	// since is the virtual time at which it has read one second.
	since time.Duration
	// drift is by how many ten-thousandths it runs fast.
	drift time.Duration
}

// maxDrift keeps any two clocks alike within a tenth, as leases require.
const maxDrift = 476

// boot reads the machine's boot-time clock.
func (m *machine) boot() time.Duration {
	passed := m.w.now - m.bootClock.since
	return time.Second + passed + passed*m.bootClock.drift/10000
}

// untilBoot returns the virtual time in which the boot-time clock advances by some duration, rounded up.
func (m *machine) untilBoot(d time.Duration) time.Duration {
	return d*10000/(10000+m.bootClock.drift) + 1
}

// resetBoot starts the boot-time clock again, in worlds whose clocks drift. The rate is often an extreme one.
func (m *machine) resetBoot() {
	if !m.w.weather.leases.drift {
		return
	}
	drift := time.Duration(m.w.random.leases.Int64N(4*maxDrift) - 2*maxDrift)
	m.bootClock = bootClock{since: m.w.now, drift: min(max(drift, -maxDrift), maxDrift)}
}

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
	if err != nil || h.guards[podID] != nil {
		return l, err
	}

	g := &guard{h: h, podID: podID, lease: l, isOld: h.m.isOld}
	h.guards[podID] = g
	g.watch()
	return l, nil
}

// Tell stores the lease, and passes it to the guard.
func (h *simHost) Tell(l host.Lease) {
	if h.m.isOld {
		l.Tenure = 0
	}
	h.leases[l.ID] = l
	if !l.Held {
		return
	}
	h.m.w.sometimes("a lease is granted")
	if g := h.guards[l.ID]; g != nil {
		g.lease = l
	}
}

// Drop ends a pod's guard, and kills the pod if it is frozen.
func (h *simHost) Drop(podID string) error {
	if g := h.guards[podID]; g != nil && g.isFrozen {
		g.kill("a frozen pod loses its guard")
	}
	delete(h.leases, podID)
	delete(h.guards, podID)
	return nil
}

// unfreezing returns the IDs of the pods whose guards are of the old release.
func (h *simHost) unfreezing() (podIDs []string) {
	for _, id := range sortedIDs(h.guards) {
		if h.guards[id].isOld {
			h.m.w.sometimes("a guard of the old release stays")
			podIDs = append(podIDs, id)
		}
	}
	return podIDs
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
