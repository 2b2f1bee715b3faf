package network

import (
	"context"
	"time"

	"starling.dev/starling/feature/sites"
	"starling.dev/starling/internal/syncs"
)

// healthCheck says whether the health check of this machine's sites fails.
type healthCheck struct {
	shutsDown bool
	since     time.Time // zero while the check passes
}

// update reports whether the check fails.
func (c *healthCheck) update(drained bool, now time.Time) bool {
	if !drained && !c.shutsDown {
		c.since = time.Time{}
		return false
	}
	if c.since.IsZero() {
		c.since = now
	}
	return true
}

// shutDown makes the check fail permanently, and returns how much longer the balancers of the sites may need to notice.
func (c *healthCheck) shutDown(sites []sites.Site, now time.Time) time.Duration {
	c.shutsDown = true
	c.update(false, now)

	var longest time.Duration
	for _, s := range sites {
		longest = max(longest, s.ShutdownDelay)
	}
	return max(0, longest-now.Sub(c.since))
}

// LeaveBalancers makes the health check of the sites fail, before the machine shuts down. It returns when load balancers have had their
// time to notice, or when the context ends.
func (f *Follower) LeaveBalancers(ctx context.Context) {
	f.mu.Lock()
	left := f.healthCheck.shutDown(sorted(f.served), time.Now())
	f.mu.Unlock()

	f.Nudge()
	if left > 0 {
		f.cfg.Log.Info("waiting for load balancers to take this machine out", "for", left.Round(time.Second))
		syncs.After(ctx, left)
	}
}
