package pod

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// scheduler chooses a pod's machine.
func scheduler() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopScheduler,
		Steps: []lifecycle.Step{{
			Name:  "schedule",
			Where: lifecycle.OnExecutor,
			Reads: []string{
				"spec.containers.*.resources", "spec.containers.*.hostPorts", "spec.require", "spec.runtime", "spec.volumes",
				"spec.parent.object", "spec.parent.id", "spec.parent.slot", "status.refusals", "machine.standing",
			},
			Feedback: []string{"status.refusals"},
			Consults: []string{"Machine", "Pod", "members"},
			Outputs:  []string{"status.machine", "status.refused", "status.dropped"},
			Lasting:  "status.dropped",
			Timeout:  5 * time.Second,
			Decide:   schedule,
		}},
	}
}

// schedule places a pod. A pod stays on its machine as long as it fits there.
func schedule(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	need := needOf(v, in)
	out := followVolumes(v, in, &need)
	machines := candidates(v, in, need.Ports)
	if in.Fields.String("machine.standing") == StandingDrained && need.Data == stays(in) {
		ignoreDrain(&need, machines)
	}
	p := sched.Place(need, machines)
	if p.Machine != "" {
		out["status.machine"] = api.Str(p.Machine)
		return out, nil
	}
	for _, r := range p.Refusals {
		out[api.Join("status", "refused", r.Machine)] = api.Str(r.Reason)
	}
	if stays := stays(in); stays != "" {
		out["status.machine"] = api.Str(stays)
	}
	code, message := verdict(need, machines, p.Refusals)
	return nil, &lifecycle.Error{Code: code, Message: message, Wait: true, Outputs: out}
}

// ignoreDrain lets a pod keep the drained machine that has its volumes. A blocked pod would not start after a reboot.
func ignoreDrain(need *sched.Need, machines []sched.Machine) {
	if i := slices.IndexFunc(machines, func(m sched.Machine) bool { return m.Name == need.Data }); i >= 0 && need.Refused[need.Data] == StandingDrained {
		machines[i].Standing, need.Previous = "ready", need.Data
		delete(need.Refused, need.Data)
	}
}

// stays returns the machine on which a pod that fits nowhere stays: its own, unless that machine is
// silent or removed. On a drained machine it runs until another one has room.
func stays(in lifecycle.Inputs) string {
	if s := in.Fields.String("machine.standing"); s == StandingSilent || s == StandingRemoved {
		return ""
	}
	return in.Previous.String("status.machine")
}

func needOf(v lifecycle.View, in lifecycle.Inputs) sched.Need {
	r := Reservation(in.Fields)
	need := sched.Need{
		ID: in.ID, CPU: r.CPU, Memory: r.Memory, Ports: hostNumbers(in.Fields),
		Require: in.Fields.Map("spec.require"), Refused: map[string]string{},
		Previous: in.Previous.String("status.machine"),
	}
	if need.Parent = in.Fields.String("spec.parent.id"); need.Parent != "" {
		need.Slot = int(in.Fields.Int("spec.parent.slot"))
	}
	for _, m := range in.Fields.Keys("status.refusals") {
		if r, ok := parseRefusal(in.Fields.String(api.Child("status.refusals", m))); ok && r.rev == in.Rev && v.Now().Sub(r.at).Abs() < refusalTTL && !portFreed(v, m, r.reason, need.Ports) {
			need.Refused[m] = r.reason
		}
	}
	if s := in.Fields.String("machine.standing"); s == StandingSilent || s == StandingRemoved || s == StandingDrained {
		need.Refused[need.Previous] = s
		need.Previous = ""
	}
	return need
}

// followVolumes binds a pod to the machine that has the data of a volume in its spec. A person can let
// the pod continue without that data by removing the machine, by choosing spec.onLoss if the machine
// is silent, or by renaming the volumes. It returns status.dropped, by which a rollback finds the data.
func followVolumes(v lifecycle.View, in lifecycle.Inputs, need *sched.Need) lifecycle.Outputs {
	out := lifecycle.Outputs{}
	keeper, ok := v.(Keeper)
	if !ok {
		return out
	}
	machine, volumes, dropped := keeper.VolumesOf(in.Key)
	homes := map[string]string{}
	for _, name := range volumes {
		homes[name] = machine
	}
	maps.Copy(homes, dropped)
	maps.Copy(homes, in.Previous.Map("status.dropped"))
	named := in.Fields.Keys("spec.volumes")
	for _, name := range slices.Sorted(maps.Keys(homes)) {
		home, wanted := homes[name], slices.Contains(named, name)
		if v.Member(home).Removed || wanted && in.Fields.String("machine.standing") == StandingSilent {
			continue
		}
		if !wanted || home != machine {
			out[api.Child("status.dropped", name)] = api.Str(home)
		}
		switch {
		case !wanted:
		case need.Data == "":
			need.Data = home
		case need.Data != home:
			need.Refused[need.Data] = fmt.Sprintf("lacks the volume %s, which is on %s", name, home)
		}
	}
	for _, name := range named {
		if homes[name] == "" && need.Data != "" && need.Data != machine {
			out[api.Child("status.dropped", name)] = api.Str(need.Data) // or it would seem to be on the machine that the pod leaves
		}
	}
	return out
}

// candidates describes every machine of the cluster, as seen from here. It skips machines that were
// removed, since their objects may remain.
func candidates(v lifecycle.View, in lifecycle.Inputs, ports []uint16) []sched.Machine {
	var machines []sched.Machine
	pod := in.Key
	siblings := v.Siblings(pod)
	for _, o := range v.Objects("Machine") {
		if v.Member(o.Key.Name).Removed {
			continue
		}
		used := v.Reserved(o.Key.Name, pod)
		status := o.Select("status.capacity.cpu", "status.capacity.memory", "status.ready", "status.fault", "status.runtimes")
		m := sched.Machine{
			Name: o.Key.Name, Labels: o.Fields.Map("spec.labels"), Standing: standingOf(v, o), Fault: faultOf(status, in.Fields.String("spec.runtime")),
			CPU:    status.CPU("status.capacity.cpu") - o.Fields.CPU("spec.reserve.cpu"),
			Memory: status.Bytes("status.capacity.memory") - o.Fields.Bytes("spec.reserve.memory"),
			Pods:   v.Placed(o.Key.Name, pod), Siblings: siblings[o.Key.Name],
			UsedCPU: used.CPU, UsedMemory: used.Memory, Ports: portHolders(v, o.Key.Name, pod, ports, used.Ports, listening(o, ports)),
		}
		machines = append(machines, m)
	}
	return machines
}

func standingOf(v lifecycle.View, o *lifecycle.Object) string {
	switch {
	case !v.Member(o.Key.Name).Alive:
		return "is silent"
	case o.Fields.String("lifecycle.target") == api.TargetDrained:
		return "is drained"
	}
	return "ready"
}

// faultOf returns why a machine takes no more pods with this OCI runtime, or "".
func faultOf(status api.Fields, runtime string) string {
	fault, runtimes := status.String("status.fault"), status.Strings("status.runtimes")
	switch {
	case fault != "":
		return "is not ready: " + fault
	case !status.Bool("status.ready"):
		return "is not ready"
	case runtime != "" && !slices.Contains(runtimes, runtime):
		return fmt.Sprintf("has no OCI runtime %s (it has %s)", runtime, strings.Join(runtimes, ", "))
	}
	return ""
}

// verdict returns the reason why no machine fits.
func verdict(need sched.Need, machines []sched.Machine, refusals []sched.Refusal) (code, message string) {
	if len(machines) == 0 {
		return api.NoMachineFits, "the cluster has no machines yet"
	}
	if i := slices.IndexFunc(refusals, func(r sched.Refusal) bool { return r.Machine == need.Data }); i >= 0 {
		return api.VolumesStay, fmt.Sprintf("its volumes are on %s and can't move to another machine; %s %s", need.Data, need.Data, refusals[i].Reason)
	}
	for _, k := range slices.Sorted(maps.Keys(need.Require)) {
		want := need.Require[k]
		if slices.ContainsFunc(machines, func(m sched.Machine) bool { return m.Labels[k] == want }) {
			continue
		}
		return api.LabelMissing, missingLabel(k, want, machines)
	}
	var why []string
	for _, r := range refusals {
		why = append(why, r.Machine+" "+r.Reason)
	}
	return api.NoMachineFits, "no machine fits: " + strings.Join(why, "; ")
}

// missingLabel returns the message for a label that no machine has, with the nearest existing one.
func missingLabel(k, want string, machines []sched.Machine) string {
	var pairs []string
	for _, m := range machines {
		for name, value := range m.Labels { // sorted below
			pairs = append(pairs, name+"="+value)
		}
	}
	slices.Sort(pairs)
	message := fmt.Sprintf("no machine has the label %s=%s", k, want)
	if near := api.Nearest(k+"="+want, slices.Compact(pairs)); near != "" {
		return fmt.Sprintf("%s; the nearest that exists is %s", message, near)
	}
	return fmt.Sprintf("%s; add it with `peer machine label NAME %s=%s`", message, k, want)
}
