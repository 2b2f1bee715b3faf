package lifecycle

import (
	"context"
	"time"

	"starling.dev/starling/internal/retry"
)

// MaxBackoff is the longest wait between two attempts, whatever a server demands.
const MaxBackoff = retry.MaxDemanded

// clockSlack is how far a clock may be set back without ending the wait of a [Backoff] or of a repeated step.
const clockSlack = time.Minute

// Backoff is a failure that says when its step is retried.
type Backoff struct {
	// Err is the failure, usually an [Error].
	Err error
	// Retry replaces the step's own, unless it is the zero value.
	Retry Retry
	// After is the shortest wait, as a server demands it with Retry-After. Optional.
	After time.Duration
}

// Error returns the message of the failure.
func (b *Backoff) Error() string { return b.Err.Error() }

// Unwrap returns the failure.
func (b *Backoff) Unwrap() error { return b.Err }

type progressKey struct{}

// OnProgress returns a context for which [Progressed] calls report. It may be called concurrently.
func OnProgress(ctx context.Context, report func()) context.Context {
	return context.WithValue(ctx, progressKey{}, report)
}

// Progressed reports that the attempt with this context has made progress; see [Step.UntilStalled].
func Progressed(ctx context.Context) {
	if report, ok := ctx.Value(progressKey{}).(func()); ok {
		report()
	}
}

// deadline returns when an attempt times out, or the zero time if that depends on its progress.
func (s *Step) deadline(started time.Time) time.Time {
	if s.UntilStalled {
		return time.Time{}
	}

	return started.Add(s.Timeout)
}
