package pod

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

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
			Reads: []string{
				"status.machine", "spec.containers.*.resources", "spec.containers.*.hostPorts", "machine.capacity", "machine.listening",
				FieldPortRanges, fieldApart,
			},
			Consults: []string{"Pod", "Machine"},
			Outputs:  []string{"status.admission", "status.refusals", admittedApart},
			Portable: []string{"status.admission", "status.refusals"},
			Reserves: true,
			Timeout:  5 * time.Second,
			Decide:   admit,
		}},
	}
}

func admit(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	need := Reservation(in.Fields)
	all := lifecycle.Reservation{CPU: in.Fields.CPU("machine.capacity.cpu"), Memory: in.Fields.Bytes("machine.capacity.memory")}
	held := v.Held(in.ID)
	free := all.Sub(held)
	refusals := currentRefusals(in)
	short := sched.Short(need.CPU, need.Memory, free.CPU, free.Memory, all.CPU, all.Memory)
	listener := false
	if short == "" {
		want, listening := hostNumbers(in.Fields), codec.Decode[forAdmit](in.Fields).Listening
		short = sched.Taken(want, portHolders(v, in.Machine, in.Key, want, held.Ports, listening))
		listener = slices.ContainsFunc(want, func(port uint16) bool { return listenerOn(listening, port) != "" })
	}
	if short == "" {
		short = apartHere(v, in)
	}
	if short != "" {
		r := refusal{rev: in.Rev, at: v.Now(), reason: "refused: " + short, listener: listener}
		if !stillStands(v, in, r) {
			refusals[api.Join("status", "refusals", in.Machine)] = api.Str(r.String())
		}
		return nil, &lifecycle.Error{Code: api.Refused, Message: in.Machine + " " + r.reason, Wait: true, Outputs: refusals}
	}
	delete(refusals, api.Join("status", "refusals", in.Machine))
	out := refusals
	out["status.admission.machine"] = api.Str(in.Machine)
	out["status.admission.cpu"] = api.CPU(need.CPU)
	out["status.admission.memory"] = api.Bytes(need.Memory)
	if in.Fields.Has(fieldApart) {
		out[admittedApart] = in.Fields[fieldApart]
	}
	return out, nil
}

// stillStands reports whether this machine has lately given the same refusal, and the scheduler is still held up by it.
func stillStands(v lifecycle.View, in lifecycle.Inputs, r refusal) bool {
	old, ok := parseRefusal(in.Previous.String(api.Join("status", "refusals", in.Machine)))
	if !ok || old.rev != r.rev || old.reason != r.reason || r.at.Sub(old.at).Abs() >= renewAfter {
		return false
	}
	o, known := peek(v, in.Key)
	return known && o.Results["admit"].Executor == in.Machine && o.Results["schedule"].Phase == lifecycle.PhaseFailed
}

// currentRefusals returns the refusals of other machines for this revision, so that no machine is
// tried twice.
func currentRefusals(in lifecycle.Inputs) lifecycle.Outputs {
	kept := lifecycle.Outputs{}
	for path, value := range in.Previous {
		if r, ok := parseRefusal(in.Previous.String(path)); ok && api.Below(path, "status.refusals") && r.rev == in.Rev {
			kept[path] = value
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
	// standingTTL replaces refusalTTL for a machine that withdraws its refusal by itself; see keepsChecking.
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
