package daemon

import (
	"context"
	"time"

	"starling.dev/starling/internal/wake"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/oci"
	"starling.dev/starling/peer"
)

const (
	// imageHold is how long an unneeded image is kept. A deleted pod can come back without a pull, just as it
	// gets its volumes back.
	imageHold = pod.VolumesKept
	// imageRound is how often this machine looks for unneeded images.
	imageRound = time.Hour
	// scarce is the free fraction of the file system below which unneeded images are removed at once.
	scarce = 0.15
)

// collectImages removes images that nothing has needed for a while. A failed round is only logged, because the
// next one tries again.
func (d *Daemon) collectImages(ctx context.Context) error {
	for wake.After(ctx, imageRound) {
		after := imageHold
		if r, err := d.imageRoom(ctx); err == nil && float64(r.free) < scarce*float64(r.size) {
			after = 0
		}
		gone, err := d.runtime.Images().Collect(ctx, d.neededImages, after)
		if err != nil && ctx.Err() == nil {
			d.cfg.Logger.Warn("could not collect images; the next round tries again", "error", err, "next", imageRound)
		}
		for _, image := range gone {
			d.cfg.Logger.Info("removed an unused image", "image", image.Ref, "bytes", image.Size)
		}
	}
	return nil
}

// imageRoom returns the room on the disk that images are unpacked to.
func (d *Daemon) imageRoom(ctx context.Context) (room, error) {
	root, err := d.runtime.Images().Root(ctx)
	if err != nil {
		return room{}, err
	}
	return roomIn(root)
}

// neededImages returns the images that the pods placed here need.
func (d *Daemon) neededImages(ctx context.Context) (oci.Needed, error) {
	n := oci.Needed{Refs: map[string][]string{}}
	err := d.core.Query(ctx, func(c *peer.Core) {
		for _, key := range c.Placed() {
			r := c.Roots(key)
			n.Digests = append(n.Digests, r.Digests...)
			for _, ref := range r.Images {
				n.Refs[ref] = append(n.Refs[ref], key.String())
			}
		}
	})
	return n, err
}
