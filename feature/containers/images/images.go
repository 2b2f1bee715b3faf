package images

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/internal/syncs"
)

const (
	// imageHold is how long an unneeded image is kept. A deleted pod can come back without a pull.
	imageHold = 24 * time.Hour
	// imageRound is how often this machine looks for unneeded images.
	imageRound = time.Hour
	// scarce is the free fraction of the file system below which unneeded images are removed at once.
	scarce = 0.15
)

// CollectorConfig configures a [Collector].
type CollectorConfig struct {
	Store  *imagestore.Store
	Needed imagestore.Need
	Log    *slog.Logger
}

// Collector removes unneeded images.
type Collector struct{ cfg CollectorConfig }

// NewCollector returns a collector. It starts nothing.
func NewCollector(cfg CollectorConfig) *Collector { return &Collector{cfg} }

// Run removes images that nothing has needed for a while. A failed round is only logged, because the
// next one tries again.
func (c *Collector) Run(ctx context.Context) error {
	for syncs.After(ctx, imageRound) {
		after := imageHold
		if r, err := pressure.ImageRoom(ctx, c.cfg.Store); err == nil && float64(r.Free) < scarce*float64(r.Size) {
			after = 0
		}
		gone, err := c.cfg.Store.Collect(ctx, c.cfg.Needed, after)
		if err != nil && ctx.Err() == nil {
			c.cfg.Log.Warn("could not collect images; the next round tries again", "error", err, "next", imageRound)
		}
		for _, image := range gone {
			c.cfg.Log.Info("removed an unused image", "image", image.Ref, "bytes", image.Size)
		}
	}
	return nil
}

// ReplicatorConfig configures a [Replicator].
type ReplicatorConfig struct {
	Store  *imagestore.Store
	Needed imagestore.Need
	// Members returns the machines that can take a copy.
	Members func(context.Context) []imagestore.Member
	Log     *slog.Logger
}

// Replicator copies images to a second machine.
type Replicator struct{ cfg ReplicatorConfig }

// NewReplicator returns a replicator. It starts nothing.
func NewReplicator(cfg ReplicatorConfig) *Replicator { return &Replicator{cfg} }

// Run makes the missing second copies of images whenever the members or the needed images have changed,
// and once in each round of the collection.
func (r *Replicator) Run(ctx context.Context) error {
	for last := ""; syncs.After(ctx, time.Minute); {
		needed, err := r.cfg.Needed(ctx)
		state := fmt.Sprint(time.Now().Truncate(imageRound), slices.Sorted(maps.Keys(needed.Refs)), needed.Recent)
		for _, m := range r.cfg.Members(ctx) {
			state += " " + m.Host
		}
		if err == nil && state != last {
			last, err = state, r.cfg.Store.Replicate(ctx, needed)
		}
		if err != nil && ctx.Err() == nil {
			r.cfg.Log.Warn("an image may be on this machine only", "error", err)
		}
	}
	return nil
}
