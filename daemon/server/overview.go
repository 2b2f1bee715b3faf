package server

import (
	"context"
	"time"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
)

const (
	// An overview follows a change after at least overviewPause. Findings change without the core, so one is sent after overviewAge.
	overviewPause = 250 * time.Millisecond
	overviewAge   = 3 * time.Second
	// overviewRest is how many times longer the core is left alone than an overview has taken.
	overviewRest = 10
)

// Overview sends a summary of the cluster now, after changes, and every few seconds.
func (s *Server) Overview(ctx context.Context, _ *apiv1.OverviewRequest, out *connect.ServerStream[apiv1.OverviewResponse]) error {
	for first := true; ; first = false {
		if !first { // a machine that hangs must not delay the first answer
			if err := s.board.Refresh(ctx, observe.Scope{}); err != nil {
				return err
			}
		}

		turned, began := s.cfg.Driver.Turned(), time.Now()
		if err := s.sendOverview(ctx, out, first); err != nil {
			return err
		}

		syncs.After(ctx, max(overviewPause, overviewRest*time.Since(began)))
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-turned:
		case <-time.After(overviewAge):
		}
	}
}

// sendOverview sends one overview. With early, it sends a part of it first if the whole takes long.
func (s *Server) sendOverview(ctx context.Context, out *connect.ServerStream[apiv1.OverviewResponse], early bool) error {
	var answer *apiv1.OverviewResponse
	due := time.Now().Add(overviewPause)
	prepare := func(c *peer.Core, x *explain.Examination) {
		if x.Done() || (early && time.Now().After(due)) {
			answer, early = present.Overview(c, x), false
		}
	}

	return s.inspector.Examine(ctx, prepare, func() (err error) {
		if answer != nil {
			err, answer = out.Send(answer), nil
		}
		return err
	})
}
