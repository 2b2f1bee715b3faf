package pressure

import (
	"context"
	"log/slog"
	"time"

	"starling.dev/starling/internal/syncs"
)

// diskRound is the shortest pause between two measurements of the containers' writable layers.
const diskRound = 2 * time.Second

// LimiterConfig configures a [Limiter].
type LimiterConfig struct {
	// Limit measures the containers once, and kills those that exceed their limit.
	Limit func(context.Context) error
	Log   *slog.Logger
}

// Limiter enforces the disk limits of containers.
type Limiter struct{ cfg LimiterConfig }

// NewLimiter returns a limiter. It starts nothing.
func NewLimiter(cfg LimiterConfig) *Limiter { return &Limiter{cfg} }

// Run enforces resources.disk. It measures, since few root file systems have quotas. That takes long if there are
// many files, so it pauses ten times as long, up to a minute.
func (l *Limiter) Run(ctx context.Context) error {
	for pause := diskRound; syncs.Tick(ctx, pause); {
		began := time.Now()
		if err := l.cfg.Limit(ctx); err != nil {
			l.cfg.Log.Debug("can't check the disk limits of all containers", "error", err)
		}
		pause = min(max(diskRound, 10*time.Since(began)), time.Minute)
	}
	return nil
}
