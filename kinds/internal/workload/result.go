package workload

import (
	"errors"

	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// Result is the end of a decision about pods. If it changes one, the engine discards the rest, and asks for another decision at once.
// So a status is recorded only when there is nothing left to do.
type Result[Status any] struct {
	Children []lifecycle.Child
	Status   Status
	// Err is nil if the workload has converged. Otherwise it is a [lifecycle.Pending], or a [lifecycle.Error] without its outputs.
	Err error
}

// Encode returns the results of [lifecycle.Step.Manage].
func (r Result[Status]) Encode() (lifecycle.Outputs, []lifecycle.Child, error) {
	out := codec.Encode(r.Status)
	if failure, ok := errors.AsType[*lifecycle.Error](r.Err); ok {
		failure.Outputs = out
	}
	return out, r.Children, r.Err
}
