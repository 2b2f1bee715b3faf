package pod

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// Fields by which a parent or a person chooses the machine.
const (
	FieldMachine = "spec.parent.machine"
	FieldPrefer  = "lifecycle.machine"
)

// scheduler chooses a pod's machine.
func scheduler() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopScheduler,
		Steps: []lifecycle.Step{{
			Name:  "schedule",
			Where: lifecycle.OnExecutor,
			Reads: []string{
				"spec.containers.*.resources", "spec.containers.*.hostPorts", "spec.require", "spec.runtime", "home", "finished",
				"spec.parent.object", "spec.parent.id", "spec.parent.slot", FieldMachine, FieldPrefer, "spec.spread", "status.refusals", "machine.standing",
				fieldExclude, fieldApart, FieldPortRanges, fieldCDI, "unmetDevices",
			},
			Feedback: []string{"status.refusals"},
			Consults: []string{"Machine", "Pod", "members", selector.NamespaceKind},
			Outputs:  []string{"status.machine", "status.refused", maintenance.FieldParked},
			Timeout:  5 * time.Second,
			Decide:   schedule,
			Stays:    hasItsVolumes,
		}},
	}
}

// schedule places a pod. A pod stays on its machine as long as it fits there.
func schedule(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	need, out := needOf(v, in), lifecycle.Outputs{}
	o, known := peek(v, in.Key)
	placeOn := func(machine string) {
		out = lifecycle.Outputs{"status.machine": api.Str(machine)}
		if known && isParkedOn(o, machine, v.Cluster()) {
			out[maintenance.FieldParked] = "true"
		}
	}
	if stays := stays(in); stays != "" {
		placeOn(stays)
	}
	switch {
	case in.Fields.Has("finished"), known && hasItsVolumes(in) && turnOf(o, v.Cluster()).awaited():
		return out, nil
	case in.Fields.Has("home.missing"):
		return nil, &lifecycle.Error{Code: api.VolumeMissing, Message: in.Fields.String("home.missing"), Wait: true, Outputs: out}
	case in.Fields.Has("home.machine"):
		if need.Data = cmp.Or(in.Fields.String("home.machine"), stays(in)); need.Data == "" {
			return nil, &lifecycle.Error{Code: api.VolumesElsewhere, Message: "its volumes are not on one machine yet", Wait: true, Outputs: out}
		}
	}
	machines := prepare(v, in, &need)
	p := sched.Place(need, machines)
	if known && need.Prefer != "" && p.Machine != need.Prefer && slices.Contains(standIns(o, v.Cluster()), need.Prefer) {
		message := "an additional pod of its deployment has to leave " + need.Prefer + " first"
		return nil, &lifecycle.Error{Code: api.NoMachineFits, Message: message, Wait: true, Outputs: out}
	}
	if p.Machine != "" {
		placeOn(p.Machine)
		return out, nil
	}
	for _, r := range p.Refusals {
		out[api.Join("status", "refused", r.Machine)] = api.Str(r.Reason)
	}
	code, message := verdict(need, machines, p.Refusals)
	if known && code == api.VolumesElsewhere && isCrowded(o, need, machines) {
		code, message = api.NoMachineFits, message+". "+crowdedRemedy
	}
	return nil, &lifecycle.Error{Code: code, Message: message, Wait: true, Outputs: out}
}

// prepare returns the machines that a pod could run on, and adds to its need what speaks against them.
func prepare(v lifecycle.View, in lifecycle.Inputs, need *sched.Need) []sched.Machine {
	machines := candidates(v, []api.Key{in.Key}, in.Fields.String("spec.runtime"), need.Ports)
	if only := in.Fields.String(FieldMachine); only != "" {
		machines = slices.DeleteFunc(machines, func(m sched.Machine) bool { return m.Name != only })
	}

	ignoreStanding(need, machines, stays(in))
	requireMemoryCgroup(v, need)
	if o, known := peek(v, in.Key); known {
		bar(v.Cluster(), o, machines)
		countKin(v, o, need, machines)
		discountStandIns(o, v.Cluster(), machines)
		keepTied(o, v.Cluster(), need, machines)
		keepApart(v, o, need)
		requireDevices(v, o, need)
		avoidOldPeers(v, o.Fields, machines)
	}
	return machines
}

// refuse rules a machine out for a need.
func refuse(need *sched.Need, machine string, code sched.Code, reason string) {
	if need.RefusedFor == nil {
		need.RefusedFor = map[string]sched.Code{}
	}
	need.Refused[machine], need.RefusedFor[machine] = reason, code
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

// stays returns the machine on which a pod that fits nowhere stays: its own, unless that machine is
// silent or removed. On a drained or barred machine it runs until another one has room.
func stays(in lifecycle.Inputs) string {
	if s := in.Fields.String("machine.standing"); s == StandingSilent || s == StandingRemoved {
		return ""
	}
	return in.Previous.String("status.machine")
}

// hasItsVolumes reports whether all volumes of a pod, if it has any, are on the machine where it stays.
func hasItsVolumes(in lifecycle.Inputs) bool {
	if in.Fields.Has("home.missing") {
		return false
	}
	return !in.Fields.Has("home.machine") || in.Fields.String("home.machine") == stays(in)
}

func needOf(v lifecycle.View, in lifecycle.Inputs) sched.Need {
	r := Reservation(in.Fields)
	need := sched.Need{
		ID: in.ID, CPU: r.CPU, Memory: r.Memory, Ports: hostNumbers(in.Fields),
		Require: in.Fields.Map("spec.require"), Refused: map[string]string{},
		Previous: in.Previous.String("status.machine"), Prefer: in.Fields.String(FieldPrefer), Spread: in.Fields.String("spec.spread"),
	}
	addExcluded(&need.Exclude, in.Fields)
	if need.Parent = in.Fields.String("spec.parent.id"); need.Parent != "" {
		need.Slot = int(in.Fields.Int("spec.parent.slot"))
	}
	for _, m := range in.Fields.Keys("status.refusals") {
		r, ok := parseRefusal(in.Fields.String(api.Child("status.refusals", m)))
		ttl := refusalTTL
		if m == need.Previous && keepsChecking(v, in, m) {
			ttl = standingTTL
		}
		if ok && r.rev == in.Rev && v.Now().Sub(r.at).Abs() < ttl && !portFreed(v, m, r, need.Ports) {
			need.Refused[m] = r.reason
		}
	}
	if s := in.Fields.String("machine.standing"); s == StandingSilent || s == StandingRemoved || s == StandingDrained {
		refuse(&need, need.Previous, sched.RefusedStanding, s)
		need.Previous = ""
	}
	return need
}

// keepsChecking reports whether the machine that a pod stays on will withdraw its refusal when it has room, although the pod has no place.
func keepsChecking(v lifecycle.View, in lifecycle.Inputs, machine string) bool {
	pod, isPod := peek(v, in.Key)
	m, isMachine := v.Cluster().Object(api.Key{Kind: "Machine", Name: machine})
	return isPod && isMachine && hasItsVolumes(in) && pod.Results["admit"].Executor == machine &&
		!features.Lacks(m.Select("status.version", features.Field), features.Traffic) // some earlier releases don't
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
		status := o.Select("status.capacity.cpu", "status.capacity.memory", "status.ready", "status.fault", "status.runtimes")
		m := sched.Machine{
			Name: o.Key.Name, Labels: o.Fields.Map("spec.labels"), Standing: standingOf(v, o), Fault: faultOf(status, runtime),
			CPU:    status.CPU("status.capacity.cpu") - o.Fields.CPU("spec.reserve.cpu"),
			Memory: status.Bytes("status.capacity.memory") - o.Fields.Bytes("spec.reserve.memory"),
			Pods:   v.Placed(o.Key.Name, pod), Siblings: siblings[o.Key.Name],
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
	if need.Data != "" {
		code = api.VolumesElsewhere
		if !slices.ContainsFunc(machines, func(m sched.Machine) bool { return need.RefusedFor[m.Name] != refusedMemoryCgroup }) {
			code = api.NoMemoryCgroup // no move can help
		}
		return code, fmt.Sprintf("its volumes are on %s; %s", need.Data, refusalOf(need.Data, refusals))
	}
	for _, k := range slices.Sorted(maps.Keys(need.Require)) {
		want := need.Require[k]
		if slices.ContainsFunc(machines, func(m sched.Machine) bool { have, _ := m.Label(k); return have == want }) {
			continue
		}
		return api.LabelMissing, missingLabel(k, want, machines)
	}
	var why []string
	code = api.NoMachineFits
	if onlyBarred(refusals) {
		code = api.NoMachineAllowed
	}
	for _, r := range refusals {
		why = append(why, r.Machine+" "+r.Reason)
		if r.Code == refusedMemoryCgroup {
			code = api.NoMemoryCgroup
		}
	}
	return code, "no machine fits: " + strings.Join(why, "; ")
}

// refusalOf returns the reason why one machine does not fit.
func refusalOf(machine string, refusals []sched.Refusal) string {
	if i := slices.IndexFunc(refusals, func(r sched.Refusal) bool { return r.Machine == machine }); i >= 0 {
		return machine + " " + refusals[i].Reason
	}
	return machine + " does not belong to the cluster"
}

// missingLabel returns the message for a label that no machine has, with the nearest existing one.
func missingLabel(k, want string, machines []sched.Machine) string {
	if k == sched.LabelHostname {
		return fmt.Sprintf("no machine is called %s; see `peer machine ls`", want)
	}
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
