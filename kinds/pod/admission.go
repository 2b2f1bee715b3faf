package pod

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// admitReads are the fields that the step admit reads. Of the spec, it has those that reserve something.
type admitReads struct {
	Spec fields.PodSpec
	// Machine only runs the step again after a move.
	Machine string `path:"status.machine"`
	forAdmit
}

// admitOutputs are the outputs of the step admit. After a refusal, there are only Refusals.
type admitOutputs struct {
	Admitted admitted `path:"status.admission"`
	// Apart is the group of spec.apart of which the machine has admitted this pod, and no other.
	Apart codec.Optional[string] `path:"status.loops.admission.apart"`
	// Refusals has the text of each machine's [refusal] of this revision. The next machine keeps them, so that none is tried twice.
	Refusals map[string]string `path:"status.refusals"`
}

// admitted is a machine's reservation for a pod.
type admitted struct {
	Machine codec.Optional[string] `path:"machine"`
	CPU     codec.CPU              `path:"cpu,always"`
	Memory  codec.Bytes            `path:"memory,always"`
}

// admission lets the machine make the final decision. It admits a pod if its own reservations leave
// enough room, and otherwise refuses it with the numbers. The scheduler reads a refusal as
// feedback.
func admission() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopAdmission,
		Steps: []lifecycle.Step{{
			Name:     "admit",
			Requires: []string{"schedule"},
			Where:    lifecycle.OnMachine,
			Reads:    codec.Paths[admitReads]("spec.containers.*.resources", "spec.containers.*.hostPorts", FieldPortRanges, fieldApart),
			Consults: []string{"Pod", "Machine"},
			Outputs:  codec.Paths[admitOutputs](),
			Portable: []string{"status.admission", "status.refusals"},
			Reserves: true,
			Timeout:  5 * time.Second,
			Decide:   admit,
		}},
	}
}

// admit implements [lifecycle.Step.Decide].
func admit(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r, last := codec.Decode[admitReads](in.Fields), codec.Decode[admitOutputs](in.Previous)
	out := admitOutputs{Refusals: refusalsOfRevision(last.Refusals, in.Rev)}
	need := Reservation(api.Fields(r.Spec))

	if why, listener := r.obstacle(v, in, need); why != "" {
		next := refusal{rev: in.Rev, at: v.Now(), reason: "refused: " + why, listener: listener}
		if !next.repeats(last.Refusals[in.Machine]) || !holdsUpScheduler(v, in.Key, in.Machine) {
			out.Refusals[in.Machine] = next.String()
		}
		return nil, &lifecycle.Error{Code: api.Refused, Message: in.Machine + " " + next.reason, Wait: true, Outputs: codec.Encode(out)}
	}

	delete(out.Refusals, in.Machine)
	out.Admitted = admitted{Machine: codec.Some(in.Machine), CPU: codec.CPU(need.CPU), Memory: codec.Bytes(need.Memory)}
	out.Apart = codec.Optional[string]{Value: r.Spec.Apart(), Present: r.Spec.HasApart()}
	return codec.Encode(out), nil
}

// obstacle returns why this machine can't take a pod, or "". listener is true if that is a host port, and a program listens on one.
func (r admitReads) obstacle(v lifecycle.View, in lifecycle.Inputs, need lifecycle.Reservation) (why string, listener bool) {
	total, held := lifecycle.Reservation{CPU: int64(r.Capacity.CPU.Value), Memory: int64(r.Capacity.Memory.Value)}, v.Held(in.ID)
	free := total.Sub(held)
	if short := sched.Short(need.CPU, need.Memory, free.CPU, free.Memory, total.CPU, total.Memory); short != "" {
		return short, false
	}

	ports := hostNumbers(api.Fields(r.Spec))
	if taken := sched.Taken(ports, portHolders(v, in.Machine, in.Key, ports, held.Ports, r.Listening)); taken != "" {
		return taken, slices.ContainsFunc(ports, func(port uint16) bool { return listenerOn(r.Listening, port) != "" })
	}
	return apartOn(v, in.Machine, in.Key, r.Spec.Apart()), false
}

// holdsUpScheduler reports whether a machine has had the last word on a pod's admission, and the pod has no place since.
func holdsUpScheduler(v lifecycle.View, pod api.Key, machine string) bool {
	o, known := peek(v, pod)
	return known && o.Results["admit"].Executor == machine && o.Results["schedule"].Phase == lifecycle.PhaseFailed
}

// refusalsOfRevision returns those of some stored refusals that concern one revision. It is never nil.
func refusalsOfRevision(stored map[string]string, rev uint64) map[string]string {
	kept := map[string]string{}
	for machine, text := range stored { // the order has no effect
		if r, ok := parseRefusal(text); ok && r.rev == rev {
			kept[machine] = text
		}
	}
	return kept
}

// refusalTTL is how long the scheduler avoids a machine that has refused the same revision. In that
// time the view that led to the refusal catches up. A refusal from further in the future comes from
// a clock that was ahead, and does not count.
const refusalTTL = 10 * time.Second

// A machine can hold more than the specs show for a long time, as for old containers that wait for a new image.
const (
	// renewAfter is how long a machine does not repeat a refusal. Each repetition makes the scheduler decide again, and frequent ones
	// make it wait for up to a minute.
	renewAfter = 90 * time.Second
	// standingTTL replaces refusalTTL for a machine that withdraws its refusal by itself; see [placementRequest.keepsChecking].
	standingTTL = 2 * renewAfter
)

// refusal is the refusal of one machine, as stored in status.refusals.
type refusal struct {
	rev    uint64
	at     time.Time
	reason string // for people
	// listener is true if a program listens on a host port of the pod.
	listener bool
}

// listenerCode precedes the stored reason of a refusal with a listener. Release 0.1.0 reads it as part of the reason.
const listenerCode = api.PortInUse + ": "

func (r refusal) String() string {
	code := ""
	if r.listener {
		code = listenerCode
	}
	return fmt.Sprintf("rev %d at %s: %s%s", r.rev, r.at.UTC().Format(time.RFC3339), code, r.reason)
}

// repeats reports whether a stored refusal says the same, and is too recent to be renewed.
func (r refusal) repeats(stored string) bool {
	old, ok := parseRefusal(stored)
	return ok && old.rev == r.rev && old.reason == r.reason && r.at.Sub(old.at).Abs() < renewAfter
}

func parseRefusal(s string) (r refusal, ok bool) {
	head, reason, found := strings.Cut(s, ": ")
	rev, at, cut := strings.Cut(strings.TrimPrefix(head, "rev "), " at ")
	if !found || !cut {
		return refusal{}, false
	}
	n, err := strconv.ParseUint(rev, 10, 64)
	if err != nil {
		return refusal{}, false
	}
	when, err := time.Parse(time.RFC3339, at)
	reason, listener := strings.CutPrefix(reason, listenerCode)
	return refusal{rev: n, at: when, reason: reason, listener: listener}, err == nil
}
