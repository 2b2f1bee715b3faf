package records

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"time"
)

// callTime bounds one call of a provider.
const callTime = 10 * time.Second

// Provider reads and changes zones. Its errors contain no credentials. It is not safe for concurrent use.
type Provider interface {
	read(ctx context.Context, host string) (State, error)
	// write makes all of a change, or nothing. It fails if a record of the state has gone since, so that two writers can't
	// each remove the records that the other one relies on.
	write(context.Context, State, change) error
}

// RateLimited is the error of a provider that has got too many calls, and demands a pause.
type RateLimited struct {
	error
	Wait time.Duration
}

// Keep brings the records of a host as close to a goal as is safe. It removes records only after it has seen those that replace them.
// If the provider refuses to add those, as a full zone does, it exchanges them in one transaction. That is second best, since name
// servers may see its parts one by one. permit is asked before each write.
//
// It returns the last state that it has read, and the longest TTL of the goal and of the records that it has tried to retime or remove,
// both also with an error. A refused addition does not stop the removals.
func Keep(ctx context.Context, p Provider, host string, g Goal, permit func(context.Context) error) (State, time.Duration, error) {
	s, err := p.read(ctx, host)
	if err != nil {
		return State{}, 0, fmt.Errorf("read the records of %s: %w", host, err)
	}

	var refusal error
	longest := g.TTL
	for _, plan := range []func(State, Goal) change{grow, swap, shrink} {
		c := plan(s, g)
		if c.isEmpty() {
			continue
		}
		if err := permit(ctx); err != nil {
			return s, longest, err
		}

		longest = max(longest, c.longestTTL(s))
		if err := p.write(ctx, s, c); err != nil {
			refusal = fmt.Errorf("change the records of %s: %w", host, err)
			continue
		}
		next, err := p.read(ctx, host)
		if err != nil {
			return s, longest, fmt.Errorf("read the changed records of %s: %w", host, err)
		}
		s = next
	}

	if grow(s, g).isEmpty() && shrink(s, g).isEmpty() {
		return s, longest, nil
	}
	return s, longest, refusal
}

// zonesOf returns the names of the zones that may contain a host, the nearest first.
func zonesOf(host string) iter.Seq[string] {
	return func(yield func(string) bool) {
		name := strings.TrimPrefix(host, "*.")
		for name != "" && yield(name) {
			_, name, _ = strings.Cut(name, ".")
		}
	}
}
