package pod

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// This file puts a [placementRequest] into the terms of package sched.

// need returns a pod's demands on a machine, with the machines that have refused it or that it has to leave.
func (r placementRequest) need(v lifecycle.View) sched.Need {
	spec := api.Fields(r.Spec)
	reserved := Reservation(spec)
	need := sched.Need{
		ID: r.ID, CPU: reserved.CPU, Memory: reserved.Memory, Ports: hostNumbers(spec), Require: maps.Collect(r.Spec.Require().All()),
		Parent: r.Spec.Parent().ID(), Spread: r.Spec.Spread(), Previous: r.Previous, Prefer: r.Prefer,
	}
	addExcluded(&need.Exclude, spec)
	if need.Parent != "" {
		need.Slot = int(r.Spec.Parent().Slot())
	}

	need.Refused = r.validRefusals(v, need.Ports)
	if r.Standing == StandingSilent || r.Standing == StandingRemoved || r.Standing == StandingDrained {
		refuse(&need, r.Previous, sched.RefusedStanding, r.Standing)
		need.Previous = ""
	}
	return need
}

// validRefusals returns the reasons of the machines whose refusals still count, for a pod with some host ports.
func (r placementRequest) validRefusals(v lifecycle.View, ports []uint16) map[string]string {
	reasons := map[string]string{}
	for _, machine := range slices.Sorted(maps.Keys(r.Refusals)) {
		ttl := refusalTTL
		if machine == r.Previous && r.keepsChecking(v, machine) {
			ttl = standingTTL
		}

		refusal, ok := parseRefusal(r.Refusals[machine])
		if ok && refusal.rev == r.Rev && v.Now().Sub(refusal.at).Abs() < ttl && !portFreed(v, machine, refusal, ports) {
			reasons[machine] = refusal.reason
		}
	}
	return reasons
}

// keepsChecking reports whether the machine that a pod stays on will withdraw its refusal when it has room, although the pod has no place.
func (r placementRequest) keepsChecking(v lifecycle.View, machine string) bool {
	pod, isPod := peek(v, r.Key)
	_, isMachine := v.Cluster().Object(api.Key{Kind: "Machine", Name: machine})
	return isPod && isMachine && r.hasItsVolumes() && pod.Results["admit"].Executor == machine
}

// machines returns the machines that a pod could run on, and adds to its need the objections to them.
func (r placementRequest) machines(v lifecycle.View, need *sched.Need) []sched.Machine {
	machines := candidates(v, []api.Key{r.Key}, r.Spec.Runtime(), need.Ports)
	if only := r.Spec.Parent().Machine(); only != "" {
		machines = slices.DeleteFunc(machines, func(m sched.Machine) bool { return m.Name != only })
	}

	if i := slices.IndexFunc(machines, func(m sched.Machine) bool { return m.Name == r.Previous }); i >= 0 && r.awaitsGrace(v) {
		machines[i].Standing = "ready"
	}
	ignoreStanding(need, machines, r.fallback())
	requireMemoryCgroup(v, need)
	if o, known := peek(v, r.Key); known {
		bar(v.Cluster(), o, machines)
		countSpreadGroup(v, o, need, machines)
		discountStandIns(o, v.Cluster(), machines)
		keepTied(o, v.Cluster(), need, machines)
		keepApart(v, o, need)
		requireDevices(v, o, need)
		avoidOldPeers(v, o.Fields, machines)
	}
	return machines
}

// awaitsGrace reports whether the pod's machine only seems silent from here. The pod's grace and the voters decide when it leaves.
func (r placementRequest) awaitsGrace(v lifecycle.View) bool {
	return r.Previous != "" && r.Standing == StandingGood && !v.Member(r.Previous).Alive
}

// ignoreStanding lets a pod run on the machine that has its volumes, even if that is drained or seems silent.
func ignoreStanding(need *sched.Need, machines []sched.Machine, previous string) {
	if i := slices.IndexFunc(machines, func(m sched.Machine) bool { return m.Name == need.Data }); i >= 0 {
		machines[i].Standing, need.Previous = "ready", previous
		if need.Refused[need.Data] == StandingDrained {
			delete(need.Refused, need.Data)
		}
	}
}

// refuse rules a machine out for a need.
func refuse(need *sched.Need, machine string, code sched.Code, reason string) {
	if need.RefusedFor == nil {
		need.RefusedFor = map[string]sched.Code{}
	}
	need.Refused[machine], need.RefusedFor[machine] = reason, code
}

// candidates describes every machine of the cluster, as seen from here. It skips machines that were
// removed, since their objects may remain. The reservations of the given pods count as free.
func candidates(v lifecycle.View, pods []api.Key, runtime string, ports []uint16) []sched.Machine {
	var machines []sched.Machine
	pod := pods[0]
	siblings := v.Siblings(pod)
	for _, o := range v.Objects("Machine") {
		if v.Member(o.Key.Name).Removed {
			continue
		}
		used := v.Reserved(o.Key.Name, pod)
		for _, other := range pods[1:] {
			used = used.Add(v.Reserved(o.Key.Name, other)).Sub(v.Reserved(o.Key.Name, api.Key{}))
		}
		status, total := fields.MachineStatus(o.Select("status.ready", "status.fault", "status.runtimes")), capacityOf(o)
		m := sched.Machine{
			Name: o.Key.Name, Labels: selector.Labels(o), Standing: standingOf(v, o), Fault: faultOf(status, runtime),
			CPU: int64(total.CPU.Value), Memory: int64(total.Memory.Value),
			Pods: v.Placed(o.Key.Name, pod), Siblings: siblings[o.Key.Name],
			UsedCPU: used.CPU, UsedMemory: used.Memory, Ports: portHolders(v, o.Key.Name, pod, ports, used.Ports, listening(o, ports)),
		}
		if maintenance.ShutdownOf(o).ID != 0 {
			m.Fault = "is shutting down"
		}
		machines = append(machines, m)
	}
	return machines
}

func standingOf(v lifecycle.View, o *lifecycle.Object) string {
	switch {
	case !v.Member(o.Key.Name).Alive:
		return "is silent"
	case fields.MachineLifecycle(o.Fields).Target() == api.TargetDrained:
		return "is drained"
	}
	return "ready"
}

// faultOf returns why a machine takes no more pods with this OCI runtime, or "".
func faultOf(status fields.MachineStatus, runtime string) string {
	fault, runtimes := status.Fault(), status.Runtimes()
	switch {
	case fault != "":
		return "is not ready: " + fault
	case !status.Ready():
		return "is not ready"
	case runtime != "" && !slices.Contains(runtimes, runtime):
		return fmt.Sprintf("has no OCI runtime %s (it has %s)", runtime, strings.Join(runtimes, ", "))
	}
	return ""
}
