package server

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/peer"
)

// examineSlice is how long an examination keeps the core from its turns. One large workload can take longer.
const examineSlice = 30 * time.Millisecond

// examine evaluates all objects that an input does not hide. After each slice of the work, it calls after on the core, and then
// between, which may be nil. At the last calls, the examination is done.
func (s *Server) examine(
	ctx context.Context, input func(*peer.Core) explain.Input, after func(*peer.Core, *explain.Examination), between func() error,
) error {
	var x *explain.Examination
	var of *peer.Core
	for x == nil || !x.Done() {
		err := s.read(ctx, func(c *peer.Core) *api.Error {
			if c != of { // a core is replaced when its disk has failed
				x, of = explain.NewExamination(explain.New(c, input(c))), c
			}
			for end := time.Now().Add(examineSlice); !x.Done() && time.Now().Before(end); {
				x.Next()
			}
			after(c, x)
			return nil
		})
		if err == nil && between != nil {
			err = between()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// callersInput returns the input with which [examine] has the caller's rights.
func (s *Server) callersInput(ctx context.Context) func(*peer.Core) explain.Input {
	return func(c *peer.Core) explain.Input { return s.inputFor(access.CallerOf(ctx), c) }
}
