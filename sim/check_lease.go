package sim

import (
	"strconv"

	"starling.dev/starling/kinds/pod"
)

// fenceSeen is the highest fencing number with which a pod was started, and the machine.
type fenceSeen struct {
	number uint64
	at     *simHost
}

// alone checks invariant 7 at each start and thaw of a leased pod: no other machine runs the pod, and the
// fencing number grows from holder to holder.
func (c *checker) alone(h *simHost, in *instance) {
	if !fenced(in) || !in.runs() || len(in.mounts()) > 0 { // see simHost.write
		return
	}
	for _, m := range c.w.machines {
		if other := m.host.pods[in.id]; m.host != h && other != nil && fenced(other) {
			other.supersede(7, h.m)
			if other.runs() {
				c.w.fail(7, "%s starts the leased pod %s, which still runs on %s", h.m.name, in.name, m.name)
			}
		}
	}
	for _, name := range sortedIDs(in.containers) {
		fence, _ := strconv.ParseUint(in.containers[name].spec.Env[pod.FenceVariable], 10, 64)
		last := c.fences[in.id]
		if last.at != nil && last.at != h {
			c.w.sometimes("a leased pod is taken over")
		}
		if fence < last.number || fence == last.number && last.at != nil && last.at != h {
			c.w.fail(7, "%s starts the leased pod %s with fencing number %d; %s had %d", h.m.name, in.name, fence, last.at.m.name, last.number)
		}
		c.fences[in.id] = fenceSeen{fence, h}
	}
}

// supersession records that another machine has run a frozen pod or taken its volume. A thaw would break the invariant, even if that
// machine has stopped since.
type supersession struct {
	invariant int
	by        *machine
}

func (in *instance) supersede(invariant int, by *machine) {
	for _, c := range in.containers {
		c.supersede(invariant, by)
	}
}

func (c *container) supersede(invariant int, by *machine) {
	if c.isFrozen {
		c.superseded = &supersession{invariant, by}
	}
}

// thawing checks invariants 7 and 14 before a thaw.
func (c *checker) thawing(h *simHost, in *instance) {
	for _, name := range sortedIDs(in.containers) {
		if s := in.containers[name].superseded; s != nil {
			c.w.fail(s.invariant, "%s thaws %s, although %s has had it or its volume meanwhile", h.m.name, in.name, s.by.name)
		}
	}
}

// isFrozen reports whether any container of the pod is frozen.
func (in *instance) isFrozen() bool {
	for _, c := range in.containers {
		if c.isFrozen {
			return true
		}
	}
	return false
}

// runs reports whether any container of the pod runs. A frozen one does not.
func (in *instance) runs() bool {
	for _, c := range in.containers {
		if !c.status.Exited && !c.isFrozen {
			return true
		}
	}
	return false
}
