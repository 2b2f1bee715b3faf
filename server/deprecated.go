package server

import (
	"context"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/explain"
)

// CodeHeader is the former name of [apiv1.CodeHeader].
//
// Deprecated: Use [apiv1.CodeHeader].
const CodeHeader = apiv1.CodeHeader

// Problems returns the problems of the cluster that the caller may see, the worst first. It evaluates every object, so call it rarely.
//
// Deprecated: Use [MetricsSource], whose field Problems returns the same.
func Problems(ctx context.Context, s *Server) (list []explain.Problem, err error) {
	return s.inspector.Problems(ctx)
}
