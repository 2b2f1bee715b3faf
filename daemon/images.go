package daemon

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/oci/imagestore"
	"starling.dev/starling/peer"
)

const (
	// imageHold is how long an unneeded image is kept. A deleted pod can come back without a pull.
	imageHold = 24 * time.Hour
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

// replicateImages makes the missing second copies of images whenever the members or the needed images have changed,
// and once in each round of the collection.
func (d *Daemon) replicateImages(ctx context.Context) error {
	for last := ""; wake.After(ctx, time.Minute); {
		needed, err := d.neededImages(ctx)
		state := fmt.Sprint(time.Now().Truncate(imageRound), slices.Sorted(maps.Keys(needed.Refs)))
		for _, m := range d.imageMembers(ctx) {
			state += " " + m.Host
		}
		if err == nil && state != last {
			last, err = state, d.runtime.Images().Replicate(ctx, needed)
		}
		if err != nil && ctx.Err() == nil {
			d.cfg.Logger.Warn("an image may be on this machine only", "error", err)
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

// neededImages returns the images that the pods placed here need, and the workloads anywhere.
func (d *Daemon) neededImages(ctx context.Context) (imagestore.Needed, error) {
	n := imagestore.Needed{Refs: map[string][]string{}}
	err := d.core.Query(ctx, func(c *peer.Core) {
		workloads := slices.DeleteFunc(slices.Clone(c.Keys()), func(key api.Key) bool { return c.Catalog().Table(key.Kind).Children == "" })
		for _, key := range append(workloads, c.Placed()...) {
			r := c.Roots(key)
			n.Digests = append(n.Digests, r.Digests...)
			for _, ref := range r.Images {
				n.Refs[ref] = append(n.Refs[ref], key.String())
			}
		}
	})
	return n, err
}

// imageMembers returns the machines to ask for images.
func (d *Daemon) imageMembers(ctx context.Context) []imagestore.Member {
	var list []imagestore.Member
	err := d.core.Query(ctx, func(c *peer.Core) {
		for _, m := range c.Members() {
			if m.ID != c.Self().ID && (m.Alive || m.Connected) {
				list = append(list, imagestore.Member{Host: m.Name, Client: d.transport.HTTPClient(m.ID)})
			}
		}
	})
	if err != nil {
		return nil
	}
	return list
}
