package placed

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Volumes asks the core about the volumes on this machine.
type Volumes struct{ Core *peer.Driver }

// Known implements [volumes.Store.Known].
func (v *Volumes) Known(ctx context.Context, key api.Key) volumes.Known {
	var k volumes.Known
	if err := v.Core.Query(ctx, func(c *peer.Core) { k = KnownVolume(c, key) }); err != nil {
		return volumes.Known{}
	}
	return k
}

// Companions implements [volumes.Store.Companions].
func (v *Volumes) Companions(ctx context.Context, key api.Key) ([]volume.State, error) {
	var list []volume.State
	err := v.Core.Query(ctx, func(c *peer.Core) {
		if seen, ok := c.See(key); ok {
			list = volume.Companions(c.Cluster(nil), pod.Pods{}, seen.Object)
		}
	})
	return list, err
}

// addPrefetched adds the images that a machine keeps for a failover of synchronous volumes, with those volumes.
func addPrefetched(refs map[string][]string, c lifecycle.Cluster, machine string) {
	for _, o := range c.Objects("Volume") {
		if v := volume.In(c, o); o.Deleted || !v.Claim.Sync || !v.Wants(machine) {
			continue
		}
		for _, ref := range KnownImages(c, o.Key) {
			refs[ref] = append(refs[ref], o.Key.String())
		}
	}
}
