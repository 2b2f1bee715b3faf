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

// alone checks invariant 7 at each start of a leased pod: no other machine runs the pod, and the
// fencing number grows from holder to holder.
func (c *checker) alone(h *simHost, in *instance) {
	if !fenced(in) || !in.runs() || len(in.mounts()) > 0 { // see simHost.write
		return
	}
	for _, m := range c.w.machines {
		if other := m.host.pods[in.id]; m.host != h && other != nil && fenced(other) && other.runs() {
			c.w.fail(7, "%s starts the leased pod %s, which still runs on %s", h.m.name, in.name, m.name)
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

// runs reports whether any container of the pod runs.
func (in *instance) runs() bool {
	for _, c := range in.containers {
		if !c.status.Exited {
			return true
		}
	}
	return false
}
