package present

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/replica"
)

// Events returns results and a machine's contacts as events, oldest first.
func Events(results []replica.Happened, contacts []peer.Contact, self string) (list []*apiv1.Event) {
	for _, h := range results {
		list = append(list, eventTo(h))
	}

	for _, c := range contacts {
		e := &apiv1.Event{
			Key: &apiv1.Key{Kind: "Machine", Name: c.Machine}, TimeMs: c.At.UnixMilli(), Loop: "membership", Step: "contact", Machine: self,
			Phase: "failed", Code: api.MachineSilent, Message: c.Machine + " fell silent",
		}
		if c.Back {
			e.Phase, e.Code, e.Message = "done", "", fmt.Sprintf("%s came back after %s", c.Machine, c.Away.Round(time.Second))
		}
		list = append(list, e)
	}

	slices.SortStableFunc(list, func(a, b *apiv1.Event) int { return cmp.Compare(a.GetTimeMs(), b.GetTimeMs()) })
	return list
}

func eventTo(h replica.Happened) *apiv1.Event {
	phases := map[crdt.Phase]string{crdt.PhaseStarted: "started", crdt.PhaseDone: "done", crdt.PhaseFailed: "failed", crdt.PhaseUndone: "undone"}
	r := h.Register
	e := &apiv1.Event{
		Key: rpc.KeyTo(h.Key), TimeMs: crdt.Millis(h.HLC), Loop: h.Loop, Step: h.Step, Phase: phases[r.Phase],
		Attempt: r.Attempt, Machine: h.Machine, Code: r.Code, Message: r.Message,
	}
	if r.Finished > 0 {
		e.TookMs = r.Finished - r.Started
	}
	return e
}
