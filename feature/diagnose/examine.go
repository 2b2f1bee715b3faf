package diagnose

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// examine evaluates all objects that an input does not hide. After each slice of the work, it calls after on the core, and then
// between, which may be nil. At the last calls, the examination is done.
func (n Inspector) examine(
	ctx context.Context, input func(*peer.Core) explain.Input, after func(*peer.Core, *explain.Examination), between func() error,
) error {
	var x *explain.Examination
	return n.Read.InSlices(ctx, sources.LongRead{
		Begin: func(c *peer.Core) int {
			x = explain.NewExamination(explain.New(c, input(c)))
			return x.Steps()
		},
		Step: func(*peer.Core, int) { x.Next() },
		After: func(c *peer.Core, _ bool) *api.Error {
			after(c, x)
			return nil
		},
		Between: between,
	})
}

// Examine is like examine, with the caller's rights.
func (n Inspector) Examine(ctx context.Context, after func(*peer.Core, *explain.Examination), between func() error) error {
	input := func(c *peer.Core) explain.Input { return n.inputFor(auth.CallerOf(ctx), c) }
	return n.examine(ctx, input, after, between)
}

// Problems returns the problems of the cluster that the caller may see, the worst first. It evaluates every object, so call it rarely.
func (n Inspector) Problems(ctx context.Context) (list []finding.Problem, err error) {
	if err := n.Board.Refresh(ctx, observe.Scope{}); err != nil {
		return nil, err
	}

	err = n.Examine(ctx, func(_ *peer.Core, x *explain.Examination) {
		if x.Done() {
			list = explain.Problems(x.Explainer, x.Seen)
		}
	}, nil)
	return list, err
}
