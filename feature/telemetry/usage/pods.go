package usage

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// Pod is a pod whose containers this machine has started, and that has not ended.
type Pod struct {
	Key api.Key
	// Owner is the deployment or job that has made it, or zero.
	Owner      api.Key
	Containers []Container
	// Network counts from the pod's side. Linked is false for a pod without a link of its own.
	Network Link
	Linked  bool

	id, link string
	leased   bool
}

// Container is a container of a [Pod]. Its counters begin at zero with each start.
type Container struct {
	Name string
	// Runs is false while it sleeps or waits for its restart. CPU and Memory are zero then.
	Runs   bool
	CPU    time.Duration
	Memory int64
	// CPULimit (thousandths of a core) and MemoryLimit (bytes) are 0 without a limit.
	CPULimit, MemoryLimit int64
	Restarts              int64
	Started               time.Time
	// Process reads its further counters.
	Process oci.Running

	memoryAt time.Time // when Memory was read
}

// podOf returns the pod of an object without its counters, and false unless it is a [Pod] of a machine. scope is the peer's namespace.
func podOf(o *lifecycle.Object, machine, scope string) (Pod, bool) {
	if o == nil || o.Results["container"].Executor != machine {
		return Pod{}, false
	}

	p := Pod{Key: o.Key, Owner: ownerOf(o), id: o.ID, link: netstack.HostLink(scope, o.ID)}
	status := o.Results["container"].Outputs
	p.leased = status.Has("status.fence")
	for _, name := range status.Keys("status.containers") {
		is, wants := api.Child("status.containers", name), api.Child("spec.containers", name)
		if status.Has(is + ".exit") {
			continue
		}
		p.Containers = append(p.Containers, Container{
			Name: name, Restarts: status.Int(is + ".restarts"), Started: status.Time(is + ".started"),
			CPULimit: o.Fields.CPU(wants + ".resources.cpu"), MemoryLimit: o.Fields.Bytes(wants + ".resources.memory"),
			Process: oci.Running{Namespace: scope, PodID: o.ID, Container: name, ID: status.String(is + ".id")},
		})
	}
	return p, len(p.Containers) > 0
}

// ownerOf returns the deployment or job that has made a pod, or zero.
func ownerOf(o *lifecycle.Object) api.Key {
	if owner, err := kinds.Catalog().KeyFromString(pod.Owner(o)); err == nil && owner != o.Key {
		return owner
	}
	return api.Key{}
}

// container returns the pod's container of a name, or the zero value.
func (p Pod) container(name string) Container {
	if i := slices.IndexFunc(p.Containers, func(c Container) bool { return c.Name == name }); i >= 0 {
		return p.Containers[i]
	}
	return Container{}
}

// Freezes reads how often a pod was frozen on this machine because its lease had run out, and reports whether it has a lease.
func Freezes(p Pod) (count int, leased bool) {
	if !p.leased {
		return 0, false
	}
	return p.Containers[0].Process.Freezes().Count, true
}

// hasNewContainer reports whether a container has started since an earlier state of the pod.
func (p Pod) hasNewContainer(earlier Pod) bool {
	return slices.ContainsFunc(p.Containers, func(c Container) bool { return c.Process != earlier.container(c.Name).Process })
}

// network returns the counters of the pod's link, which are those of the machine's end in reverse.
func (p Pod) network(links map[string]Link) (Link, bool) {
	host, linked := links[p.link]
	return Link{Received: host.Sent, Sent: host.Received}, linked
}

// read returns the pod with its counters. last is its previous reading, or zero.
func (p Pod) read(now time.Time, last Pod, links map[string]Link) Pod {
	p.Network, p.Linked = p.network(links)
	p.Containers = slices.Clone(p.Containers)
	for i := range p.Containers {
		c := &p.Containers[i]
		c.read(now, last.container(c.Name))
	}
	return p
}

// idleMemoryEvery is how often the memory of a container is read that uses no processor. Only the kernel can change it then.
const idleMemoryEvery = 2 * time.Minute

func (c *Container) read(now time.Time, last Container) {
	cpu, err := c.Process.CPU()
	if err != nil {
		return
	}

	c.Runs, c.CPU = true, cpu
	if c.Process == last.Process && cpu == last.CPU && now.Sub(last.memoryAt) < idleMemoryEvery {
		c.Memory, c.memoryAt = last.Memory, last.memoryAt
		return
	}
	c.Memory, _ = c.Process.Memory() // 0 without a memory cgroup
	c.memoryAt = now
}

// cores returns how many cores the container has used since its last reading, some time ago.
func (c Container) cores(last Container, now time.Time, passed time.Duration) float64 {
	switch {
	case c.Process != last.Process:
		return c.CPU.Seconds() / max(now.Sub(c.Started), time.Second).Seconds()
	case c.CPU < last.CPU: // it has slept
		return c.CPU.Seconds() / passed.Seconds()
	}
	return (c.CPU - last.CPU).Seconds() / passed.Seconds()
}

// Throttled reads for how long the container has used up its CPU quota. It is 0 without a limit, and after its end.
func (c Container) Throttled() (total time.Duration) {
	if c.CPULimit > 0 {
		total, _ = c.Process.Throttled()
	}
	return total
}
