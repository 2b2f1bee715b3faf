package server

import (
	"context"

	"starling.dev/starling/internal/diagnose/explain"
)

// Problems returns the problems of the cluster that the caller may see, the worst first. It evaluates every object, so call it rarely.
func Problems(ctx context.Context, s *Server) (list []explain.Problem, err error) {
	return s.inspector.Problems(ctx)
}

// Survey is like [Problems], for an alert. It has the rights of a viewer of a namespace, or with "" of the whole cluster.
func Survey(ctx context.Context, s *Server, namespace string) (survey explain.Survey, err error) {
	return s.inspector.Survey(ctx, namespace)
}
