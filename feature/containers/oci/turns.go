package oci

import (
	"context"
	"sync"
	"time"

	"starling.dev/starling/lifecycle"
)

// longestTurn is the time after which a start no longer counts, so that starts that hang can't block the machine.
const longestTurn = time.Minute

// startTurns bounds how many containers are created at once. On a slow machine, they would otherwise all time out together, and
// again at each retry. It holds one element for each turn that is taken.
type startTurns chan struct{}

func newStartTurns(cores int) startTurns { return make(startTurns, max(cores, 2)) }

// take waits for a turn, in the order of arrival. The caller must call release. Waiting counts as progress of the caller's step,
// so the start has its whole timeout.
func (t startTurns) take(ctx context.Context) (release func(), err error) {
	defer countAsProgress(ctx)() // a case in the select below would lose its place in the queue each time

	select {
	case t <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	lifecycle.Progressed(ctx)

	end := sync.OnceFunc(func() { <-t })
	expiry := time.AfterFunc(longestTurn, end)
	return func() {
		expiry.Stop()
		end()
	}, nil
}
