package oci

import (
	"context"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
)

// waitReport is how often a wait reports progress. It must be well below the timeout of the caller's step.
const waitReport = 10 * time.Second

// countAsProgress keeps the step with this context from timing out, until end is called.
func countAsProgress(ctx context.Context) (end func()) {
	waiting, end := context.WithCancel(ctx)
	go func() {
		for syncs.After(waiting, waitReport) {
			lifecycle.Progressed(ctx)
		}
	}()
	return end
}

// countStopAsProgress is like countAsProgress for a stop, which may wait one grace for open requests, then for its hooks, and one grace
// for the exit. A stop that takes longer hangs, and its step times out.
func countStopAsProgress(ctx context.Context, rec record) (end func()) {
	ctx, end = context.WithTimeout(ctx, 2*rec.Stop.Grace+preStopTime(rec))
	countAsProgress(ctx)
	return end
}
