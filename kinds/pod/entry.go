package pod

import (
	"cmp"
	"maps"
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// Entry returns a pod in the form that services and names use. g is the graph of pods.
func Entry(o *lifecycle.Object, g *lifecycle.Graph) service.Pod {
	spec, status := fields.PodSpec(o.Fields), fields.PodStatus(o.Status())
	network, parent := spec.Network(), spec.Parent()
	p := service.Pod{
		Key: o.Key, ID: o.ID, Machine: status.Machine(), Labels: maps.Collect(spec.Labels().All()),
		Ports: servedPorts(o.Fields, api.Fields(status)), IPv4: network.IPv4(), Parent: parent.Object(),
		Serving: Serving(o, g), IPv4Names: network.IPv4Names(), Nameservers: network.Nameservers(), OneOff: spec.HasOneOff(),
	}
	p.Address, _ = netip.ParseAddr(status.Address())
	p.Alias, p.Running = alias.Of(o), running(o, g)
	p.Untrusted, p.AliasDistance = o.Results["address"].Untrusted, alias.Distance(o)
	p.Home, _, _ = Home(o)
	p.Outdated = !p.Serving && readyOn(o, p.Home)
	p.Opening = Opening(o)
	p.Wanted, p.Down = isWanted(o), isDown(o)
	p.Slot, p.Revision = int(parent.Slot()), parent.Revision()
	p.Stateless = !HasVolumes(o.Fields) && spec.OnLoss() != LossFailover
	p.Sleeps, p.SleepsAfter = spec.HasSleep(), SleepsAfter(o)
	return p
}

// Owner returns the object whose spec a person edits: a pod's parent, or else the pod.
func Owner(o *lifecycle.Object) string {
	return cmp.Or(fields.PodSpecParent(o.Fields).Object(), o.Key.String())
}

// Ports returns the ports of all containers by name. If two containers have a port of the same name,
// the first container counts.
func Ports(f api.Fields) map[string]uint16 {
	all := map[string]uint16{}
	for _, container := range containersOf(f).All() {
		for name, port := range container.Ports().All() {
			if _, taken := all[name]; !taken {
				all[name] = uint16(port)
			}
		}
	}
	return all
}

// Serving reports whether a pod accepts new connections: it is ready, and its containers run its
// current spec. Every machine therefore prefers other pods as soon as it learns of an edit, restart,
// move or deletion that will stop the containers. A pod on a silent machine counts, since it may
// still be serving.
func Serving(o *lifecycle.Object, g *lifecycle.Graph) bool {
	return readyOn(o, machineOf(o)) && current(o, g)
}

// readyOn reports whether a pod should be ready, and a machine has ready containers of it, of whichever spec.
func readyOn(o *lifecycle.Object, machine string) bool {
	doneThere := func(step string) bool {
		return o.Results[step].Phase == lifecycle.PhaseDone && o.Results[step].Executor == machine
	}
	return isWanted(o) && doneThere("container") && doneThere("ready") && fields.PodStatus(o.Select("status.ready")).Ready()
}

// isWanted reports whether a pod should be ready.
func isWanted(o *lifecycle.Object) bool {
	return !o.Deleted && fields.PodLifecycle(o.Fields).Target() == api.TargetReady && !Parked(o)
}

// isDown reports whether a pod's containers have failed or ended, or fail their probes.
func isDown(o *lifecycle.Object) bool {
	ready := o.Results["ready"]
	hasEnded := ready.Phase == lifecycle.PhaseDone && !fields.PodStatus(ready.Outputs).Ready()
	return hasEnded || ready.Phase == lifecycle.PhaseFailed || o.Results["container"].Phase == lifecycle.PhaseFailed
}

// running reports whether a pod's containers run and are not about to stop. It need not be ready.
func running(o *lifecycle.Object, g *lifecycle.Graph) bool {
	return fields.PodLifecycle(o.Fields).Target() != api.TargetStopped && reported(o).Running() && current(o, g)
}

// current reports whether a pod's machine has started the containers of its current spec.
func current(o *lifecycle.Object, g *lifecycle.Graph) bool {
	machine, r := machineOf(o), o.Results["container"]
	return !o.Deleted && r.Phase == lifecycle.PhaseDone && r.Executor == machine &&
		r.Reads == g.ReadsHash(withAwaited(o), "container", machine)
}

// Started reports whether an object is a pod whose containers run, ready or not.
func Started(o *lifecycle.Object, c lifecycle.Cluster) bool {
	return !o.Deleted && reported(o).Running() && c.Done(withAwaited(o), "container")
}

// AwaitsRoom reports whether a step is blocked only because the pod should leave its machine, and fits nowhere else.
// Such a pod still counts as available. Otherwise an edit could change all pods of drained machines at once.
func AwaitsRoom(o *lifecycle.Object, s lifecycle.StepState) bool {
	return s.Loop == LoopScheduler && s.State == lifecycle.StateBlocked && derivedOf[forSchedule](o).Standing != StandingGood
}
