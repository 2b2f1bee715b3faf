package server

import (
	"context"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/internal/syncs"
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

		for _, e := range present.Events(results, contacts, self) {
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
		if !syncs.Await(ctx, turned) {
			return ctx.Err() // so that the client sees its own deadline
		}
	}
}

func wanted(e *apiv1.Event, req *apiv1.EventsRequest, authors api.Authors) bool {
	key := rpc.KeyOf(req.GetKey())
	if e.GetTimeMs() < req.GetSinceMs() || !authors.Has(api.LoopAuthor+e.GetLoop()) {
		return false
	}
	if key.Namespace != "" && key.Namespace != e.GetKey().GetNamespace() {
		return false
	}
	return (key.Name == "" || key == rpc.KeyOf(e.GetKey())) && (req.GetLoop() == "" || req.GetLoop() == e.GetLoop())
}
