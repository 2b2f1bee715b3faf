package server

import (
	"context"

	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/peer"
)

// Problems returns the problems of the cluster that the caller may see, the worst first. It evaluates every object, so call it rarely.
func Problems(ctx context.Context, s *Server) (list []explain.Problem, err error) {
	if err := s.board.Refresh(ctx, observe.Scope{}); err != nil {
		return nil, err
	}

	err = s.examine(ctx, s.callersInput(ctx), func(_ *peer.Core, x *explain.Examination) {
		if x.Done() {
			list = explain.Problems(x.Explainer, x.Seen)
		}
	}, nil)
	return list, err
}
