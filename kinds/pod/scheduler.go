package pod

import (
	"cmp"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// Fields by which a parent or a person chooses the machine.
const (
	FieldMachine = "spec.parent.machine"
	FieldPrefer  = "lifecycle.machine"
)

// scheduleReads are the fields that the step schedule reads. It has only the [placementSpec] of the spec.
type scheduleReads struct {
	Spec fields.PodSpec
	// Prefer is the machine that a person or a balance has chosen, or "".
	Prefer string `path:"lifecycle.machine"`
	// Refusals has the text of each machine's [refusal]. It is feedback from the step admit.
	Refusals map[string]string `path:"status.refusals"`
	forSchedule
	completion
}

// demands are the fields that decide where a pod fits.
var demands = []string{
	"spec.containers.*.resources", "spec.containers.*.hostPorts", FieldPortRanges, fieldCDI, "spec.runtime",
	"spec.require", fieldExclude, "spec.spread", fieldApart,
}

var placementSpec = slices.Concat(demands, []string{fieldParent, "spec.parent.id", fieldSlot, FieldMachine})

// FitsAlike reports whether pods with two specs fit the same places.
func FitsAlike(one, other api.Fields) bool {
	hasAllOf := func(f, source api.Fields) bool {
		for path, value := range source { // the order has no effect
			if f[path] != value && slices.ContainsFunc(demands, func(pattern string) bool { return api.Covers(pattern, path) }) {
				return false
			}
		}
		return true
	}
	return hasAllOf(one, other) && hasAllOf(other, one)
}

// scheduleOutputs are the outputs of the step schedule, whether it succeeds or not.
type scheduleOutputs struct {
	// Machine is where the pod is placed. After a failure, it is the one that the pod stays on, or "".
	Machine string `path:"status.machine"`
	// Refused has the reason of each machine, if none fits.
	Refused map[string]string `path:"status.refused"`
	// Parked is true if the pod stops until its drained machine is resumed.
	Parked bool `path:"status.loops.scheduler.parked"`
}

// scheduler chooses a pod's machine.
func scheduler() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopScheduler,
		Steps: []lifecycle.Step{{
			Name:     "schedule",
			Where:    lifecycle.OnExecutor,
			Reads:    codec.Paths[scheduleReads](placementSpec...),
			Feedback: []string{"status.refusals"},
			Consults: []string{"Machine", "Pod", "members", selector.NamespaceKind},
			Outputs:  codec.Paths[scheduleOutputs](),
			Timeout:  5 * time.Second,
			Decide:   schedule,
			Stays:    func(in lifecycle.Inputs) bool { return requestOf(in).hasItsVolumes() },
		}},
	}
}

// placementRequest is a pod that asks for a machine.
type placementRequest struct {
	scheduleReads
	Key api.Key
	ID  string
	Rev uint64
	// Previous is the machine of the last decision, or "".
	Previous string
}

func requestOf(in lifecycle.Inputs) placementRequest {
	return placementRequest{
		scheduleReads: codec.Decode[scheduleReads](in.Fields),
		Key:           in.Key, ID: in.ID, Rev: in.Rev, Previous: fields.PodStatus(in.Previous).Machine(),
	}
}

// fallback returns the machine on which a pod that fits nowhere stays: its own, unless that machine is
// silent or removed. On a drained or barred machine it runs until another one has room.
func (r placementRequest) fallback() string {
	if r.Standing == StandingSilent || r.Standing == StandingRemoved {
		return ""
	}
	return r.Previous
}

// hasItsVolumes reports whether all volumes of a pod, if it has any, are on its fallback.
func (r placementRequest) hasItsVolumes() bool {
	home := r.Home.Machine
	return r.Home.Missing == "" && (!home.Present || text(home.Value) == r.fallback())
}

// dataMachine returns the only machine that a pod's volumes allow, or "" if it has none. It fails while they allow no machine.
func (r placementRequest) dataMachine() (string, *lifecycle.Error) {
	switch {
	case r.Home.Missing != "":
		return "", waitError(api.VolumeMissing, r.Home.Missing)
	case !r.Home.Machine.Present:
		return "", nil
	}

	machine := cmp.Or(text(r.Home.Machine.Value), r.fallback())
	if machine == "" {
		return "", waitError(api.VolumesElsewhere, "its volumes are not on one machine yet")
	}
	return machine, nil
}

// waitError returns the failure of a step that waits for a change, instead of being retried.
func waitError(code, message string) *lifecycle.Error {
	return &lifecycle.Error{Code: code, Message: message, Wait: true}
}

// schedule implements [lifecycle.Step.Decide].
func schedule(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if o, known := peek(v, in.Key); known {
		if old := earlierCopy(o, v.Cluster()); old != nil {
			return nil, waitError(api.ObjectNotUp, "the earlier "+old.Key.String()+" has to stop on "+machineOf(old)+" first")
		}
	}

	out, failure := requestOf(in).place(v)
	if failure != nil {
		failure.Outputs = codec.Encode(out)
		return nil, failure
	}
	return codec.Encode(out), nil
}

// place chooses a pod's machine. A pod stays on its machine as long as it fits there.
func (r placementRequest) place(v lifecycle.View) (scheduleOutputs, *lifecycle.Error) {
	need := r.need(v)
	o, known := peek(v, r.Key)
	on := func(machine string) scheduleOutputs {
		return scheduleOutputs{Machine: machine, Parked: machine != "" && known && isParkedOn(o, machine, v.Cluster())}
	}

	stay := on(r.fallback())
	if r.FinishedWithVolumes || (known && r.hasItsVolumes() && turnOf(o, v.Cluster()).awaited()) {
		return stay, nil
	}
	data, failure := r.dataMachine()
	if failure != nil {
		return stay, failure
	}
	need.Data = data

	// Volumes leave without regard to a one-off pod. It gives up its machine even if it can't follow, so that its holder deletes it.
	if known && IsOneOff(o.Fields) && !r.hasItsVolumes() {
		stay = on("")
	}

	machines := r.machines(v, &need)
	p := sched.Place(need, machines)
	if known && r.Prefer != "" && p.Machine != r.Prefer && slices.Contains(standIns(o, v.Cluster()), r.Prefer) {
		return stay, waitError(api.NoMachineFits, "an additional pod of its deployment has to leave "+r.Prefer+" first")
	}
	isChosen := p.Machine == r.Previous || p.Machine == r.Prefer || p.Machine == need.Data
	if p.Machine != "" && !isChosen && r.awaitsGrace(v) {
		return stay, waitError(api.NoMachineFits, "it no longer fits "+r.Previous+", which is silent and may still run it")
	}
	if p.Machine != "" {
		return on(p.Machine), nil
	}

	for _, refusal := range p.Refusals {
		put(&stay.Refused, refusal.Machine, refusal.Reason)
	}
	code, message := verdict(need, machines, p.Refusals)
	if known && code == api.VolumesElsewhere && isCrowded(o, need, machines) {
		code, message = api.NoMachineFits, message+". "+crowdedRemedy
	}
	return stay, waitError(code, message)
}
