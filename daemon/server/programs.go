package server

import (
	"context"

	"starling.dev/starling/daemon/server/loops"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// Programs holds the sessions of the custom loops that are attached to this peer. It is safe for concurrent use.
type Programs struct {
	sessions loops.Sessions
}

// NewPrograms returns an empty set.
func NewPrograms() *Programs { return &Programs{} }

// Call asks an attached loop to run a step, or to undo it. When ctx ends, Call cancels the request and drops a
// late answer.
func (p *Programs) Call(ctx context.Context, c host.LoopCall) (lifecycle.Outputs, error) {
	return p.sessions.Call(ctx, c)
}
