package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/replica"
)

// Events sends the results of steps, and the times at which machines fell silent and came back. With follow, it continues as they
// happen.
func (s *Server) Events(ctx context.Context, req *apiv1.EventsRequest, out *connect.ServerStream[apiv1.Event]) error {
	authors, err := authorsOf(req)
	if err != nil {
		return err
	}

	var lastResult, lastContact uint64
	for {
		turned := s.cfg.Driver.Turned()
		var results []replica.Happened
		var contacts []peer.Contact
		var self string
		if err := s.read(ctx, func(c *peer.Core) *api.Error {
			results, lastResult = c.Events(lastResult)
			contacts, lastContact = peer.Contacts(c, lastContact)
			self = c.Self().Name
			return nil
		}); err != nil {
			return err
		}

		for _, e := range eventsOf(results, contacts, self) {
			if !wanted(e, req, authors) {
				continue
			}
			if err := out.Send(e); err != nil {
				return err
			}
		}
		if !req.GetFollow() {
			return nil
		}
		if !wake.On(ctx, turned) {
			return ctx.Err() // so that the client sees its own deadline
		}
	}
}

func wanted(e *apiv1.Event, req *apiv1.EventsRequest, authors api.Authors) bool {
	key := wire.KeyOf(req.GetKey())
	if e.GetTimeMs() < req.GetSinceMs() || !authors.Has(api.LoopAuthor+e.GetLoop()) {
		return false
	}
	return (key.Name == "" || key == wire.KeyOf(e.GetKey())) && (req.GetLoop() == "" || req.GetLoop() == e.GetLoop())
}

// eventsOf returns results and a machine's contacts as events, oldest first.
func eventsOf(results []replica.Happened, contacts []peer.Contact, self string) (list []*apiv1.Event) {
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
		Key: wire.KeyTo(h.Key), TimeMs: crdt.Millis(h.HLC), Loop: h.Loop, Step: h.Step, Phase: phases[r.Phase],
		Attempt: r.Attempt, Machine: h.Machine, Code: r.Code, Message: r.Message,
	}
	if r.Finished > 0 {
		e.TookMs = r.Finished - r.Started
	}
	return e
}
