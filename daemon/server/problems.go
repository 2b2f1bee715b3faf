package server

import (
	"context"

	"starling.dev/starling/feature/diagnose/explain"
)

// Survey returns the problems for an alert, with the rights of a viewer of a namespace, or with "" of the whole cluster.
// It evaluates every object, so call it rarely.
func Survey(ctx context.Context, s *Server, namespace string) (survey explain.Survey, err error) {
	return s.inspector.Survey(ctx, namespace)
}
