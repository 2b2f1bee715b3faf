package server

import (
	"context"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Why returns the shortest causal chain from an object's goal to what blocks it, and the object's findings. The machines that
// work for the object run their checks first.
func (s *Server) Why(ctx context.Context, req *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	var out *apiv1.WhyResponse
	err := s.inspector.Why(ctx, rpc.KeyOf(req.GetKey()), func(c *peer.Core, a explain.Answer) {
		out = present.Why(a)
		out.View = sources.View(c)
	})
	return out, err
}
