package syncs

import (
	"context"
	"time"
)

// After waits for d. It returns false if ctx ends first.
func After(ctx context.Context, d time.Duration) bool { return Await(ctx, time.After(d)) }

// firstTick is the origin of the ticks. Each process has its own, so the machines of a cluster do not act in step.
var firstTick = time.Now()

// Tick is like After, but rounds the end of the wait to the nearest tick. Ticks are a second apart. Periodic checks use it so that
// they run together, since waking an idle process costs more than most checks do. A wait of under a second is not rounded.
func Tick(ctx context.Context, d time.Duration) bool {
	return Await(ctx, AtTick(d))
}

// AtTick returns a channel that delivers a value when [Tick] would return.
func AtTick(d time.Duration) <-chan time.Time { return time.After(untilTick(time.Since(firstTick), d)) }

// untilTick returns the wait of Tick in a process of the given age. A wait of less than a second is not rounded.
func untilTick(age, d time.Duration) time.Duration {
	if d < time.Second {
		return d
	}
	return (age + d).Round(time.Second) - age
}

// Await waits until c delivers a value or is closed. It returns false if ctx ends first.
func Await[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// Signal wakes the receiver of c without blocking. With a capacity of 1, a pending signal stands for all later ones.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
