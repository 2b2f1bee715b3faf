package server

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/sources"
)

// statusAt returns the state of an object's steps at the end of a run.
func (s *Server) statusAt(ctx context.Context, key api.Key, when string) (*apiv1.StatusResponse, error) {
	out := &apiv1.StatusResponse{}
	var r admit.RevisionRun
	if err := s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		o, fault := newest(c, key)
		if fault == nil {
			r, fault = admit.RevisionRunOf(key, o, when)
		}
		return fault
	}); err != nil {
		return nil, err
	}
	seen, err := s.cfg.Driver.SeeAt(ctx, key, r.Until)
	if err != nil {
		return nil, rpc.Error(err)
	}
	if seen.Object == nil {
		return nil, rpc.Error(api.Errorf(api.NotFound, "%s: the log on %s has no data for %s", key, out.View.GetMachine(), when))
	}
	out.FromMs, out.Objects = r.From, []*apiv1.ObjectState{present.State(seen)}
	return out, nil
}

// newest returns the latest incarnation of a name, even if it is deleted, because a rollback can restore it.
func newest(c *peer.Core, key api.Key) (*crdt.Object, *api.Error) {
	if seen, ok := c.See(key); ok && seen.Folded != nil {
		return seen.Folded, nil
	}
	incarnations := c.Incarnations(key)
	if len(incarnations) == 0 {
		return nil, diagnose.NoSuch(c, key)
	}
	return incarnations[len(incarnations)-1], nil
}
