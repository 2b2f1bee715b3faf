package server

import (
	"context"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/changes/turns"
)

// TakeTurn gives another machine the turn to write a whole change set of a project.
func (s *Server) TakeTurn(ctx context.Context, stream *connect.BidiStream[apiv1.Turn, apiv1.Turn]) error {
	return s.turns.Serve(ctx, stream)
}

func (s *Server) openTurn(ctx context.Context, machine string) (turns.Stream, error) {
	other, err := s.clientOf(ctx, machine)
	if err != nil {
		return nil, err
	}
	return other.TakeTurn(ctx)
}
