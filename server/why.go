package server

import (
	"context"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/present"
)

// Why returns the shortest causal chain from an object's goal to what blocks it, and the object's findings. The machines that
// work for the object run their checks first.
func (s *Server) Why(ctx context.Context, req *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	var out *apiv1.WhyResponse
	err := s.inspector.Why(ctx, wire.KeyOf(req.GetKey()), func(c *peer.Core, a explain.Answer) {
		out = present.Why(a)
		out.View = sources.View(c)
	})
	return out, err
}
