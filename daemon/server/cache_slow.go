package server

import (
	"context"
	"sync"
	"time"
)

// slowCache holds an answer that is often asked for, and that takes long in a large cluster. It lasts dutyCycle times as long as it
// took, so a small cluster has a fresh one. The zero value is ready.
type slowCache[T any] struct {
	mu      sync.Mutex // guards the fields below
	value   T
	err     error
	expires time.Time     // zero before the first result
	running chan struct{} // closed when the present computation ends; nil without one
}

const (
	dutyCycle = 100
	// freshWithin is how long a caller waits for a new answer, if there is a recent one.
	freshWithin = 300 * time.Millisecond
	// longestComputation ends one that hangs.
	longestComputation = time.Minute
	// maxLifetime bounds how long an answer is current, and how long it may stand in for the next one.
	maxLifetime = 5 * time.Minute
)

// Get returns the answer. A computation goes on if its caller leaves, so that the next one finds its result.
func (c *slowCache[T]) Get(ctx context.Context, compute func(context.Context) (T, error)) (value T, err error) {
	c.mu.Lock()
	if c.running == nil && !time.Now().Before(c.expires) {
		c.running = make(chan struct{})
		go c.refresh(context.WithoutCancel(ctx), compute)
	}
	running := c.running
	var enough <-chan time.Time
	if c.err == nil && time.Since(c.expires) < maxLifetime {
		enough = time.After(freshWithin)
	}
	c.mu.Unlock()

	if running != nil {
		select {
		case <-running:
		case <-enough:
		case <-ctx.Done():
			return value, ctx.Err()
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return c.value, c.err
}

func (c *slowCache[T]) refresh(ctx context.Context, compute func(context.Context) (T, error)) {
	ctx, cancel := context.WithTimeout(ctx, longestComputation)
	defer cancel()
	began := time.Now()
	value, err := compute(ctx)
	lasts := min(dutyCycle*time.Since(began), maxLifetime)
	if err != nil {
		lasts = 0
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.value, c.err, c.expires = value, err, time.Now().Add(lasts)
	close(c.running)
	c.running = nil
}
