// Package retry computes pauses that double with each failure. It is pure: callers wait, and add their own jitter.
package retry

import (
	"math"
	"time"
)

const (
	// NoLimit lets a pause grow for ever.
	NoLimit time.Duration = math.MaxInt64
	// MaxDemanded limits the pause that another server may demand.
	MaxDemanded = 48 * time.Hour
)

// Delay returns the pause after a number of consecutive failures. The first one is first, and none exceeds limit.
func Delay(first, limit time.Duration, failures int) time.Duration {
	doublings := max(failures-1, 0)
	if first > limit>>doublings {
		return limit
	}
	return first << doublings
}

// Backoff counts the consecutive failures of a loop.
type Backoff struct {
	First, Max time.Duration
	failures   int
}

// Next counts a failure, and returns the pause after it.
func (b *Backoff) Next() time.Duration {
	b.failures++
	return Delay(b.First, b.Max, b.failures)
}

// Reset makes the next pause the first again.
func (b *Backoff) Reset() { b.failures = 0 }
