package server

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/explain"
	"starling.dev/starling/internal/machine/observe"
	"starling.dev/starling/peer"
)

// Problems returns the problems of the cluster that the caller may see, the worst first. It evaluates every object, and the core
// does nothing else meanwhile.
func Problems(ctx context.Context, s *Server) (list []explain.Problem, err error) {
	if err := s.board.Refresh(ctx, observe.Scope{}); err != nil {
		return nil, err
	}

	err = s.read(ctx, func(c *peer.Core) *api.Error {
		list = explain.Problems(s.explainer(ctx, c), c.List(""))
		return nil
	})
	return list, err
}
