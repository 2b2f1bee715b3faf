package server

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/explain"
	"starling.dev/starling/peer"
)

// examineSlice is how long an examination keeps the core from its turns. One large workload can take longer.
const examineSlice = 30 * time.Millisecond

// examine evaluates all objects that the caller may read. After each slice of the work, it calls after on the core, and then between,
// which may be nil. At the last calls, the examination is done.
func examine(ctx context.Context, s *Server, after func(*peer.Core, *explain.Examination), between func() error) error {
	var x *explain.Examination
	var of *peer.Core
	for x == nil || !x.Done() {
		err := s.read(ctx, func(c *peer.Core) *api.Error {
			if c != of { // a core is replaced when its disk has failed
				x, of = explain.NewExamination(s.explainer(ctx, c)), c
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
