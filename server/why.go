package server

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/inspect"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/present"
)

// Why returns the shortest causal chain from an object's goal to what blocks it, and the object's findings. The machines that
// work for the object run their checks first.
func (s *Server) Why(ctx context.Context, req *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	key := wire.KeyOf(req.GetKey())
	more, err := s.inspector.Investigate(ctx, key)
	if err != nil {
		return nil, err
	}

	var out *apiv1.WhyResponse
	err = s.read(ctx, func(c *peer.Core) *api.Error {
		a, ok := s.inspector.Explainer(ctx, c, more...).Why(key)
		if !ok {
			return inspect.NoSuch(c, key)
		}
		out = present.Why(a)
		out.View = sources.View(c)
		return nil
	})
	return out, err
}
