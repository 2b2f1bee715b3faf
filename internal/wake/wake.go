// Package wake lets a goroutine wait for a time or a signal while its context lasts.
package wake

import (
	"context"
	"time"
)

// After waits for d. It returns false if ctx ends first.
func After(ctx context.Context, d time.Duration) bool { return On(ctx, time.After(d)) }

// On waits until c delivers a value or is closed. It returns false if ctx ends first.
func On[T any](ctx context.Context, c <-chan T) bool {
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
