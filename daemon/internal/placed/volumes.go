package placed

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/volumes"
)

// Volumes asks the core about the volumes on this machine.
type Volumes struct{ Core *peer.Driver }

// Known implements [volumes.Store.Known].
func (v *Volumes) Known(ctx context.Context, key api.Key) volumes.Known {
	var k volumes.Known
	err := v.Core.Query(ctx, func(c *peer.Core) {
		for _, o := range c.Incarnations(key) {
			if api.Fields(o.Values()).Bool(volume.FieldDisposable) {
				k.Disposable += engine.ShortID(o) + " "
			}
		}

		switch seen, _ := c.See(key); {
		case seen.Object == nil || !volume.Is(key):
		case seen.Object.Deleted:
			k.Deleted = seen.Object.ID
		default:
			k.Live = new(volume.Of(seen.Object))
			k.Home, _ = c.IDOf(k.Live.Claim.Machine)
			k.Untrusted = !c.Trust().IsManager(k.Home)
			if k.Untrusted {
				k.Images = new(imagesOf(pod.Pods{}.Users(c.Cluster(nil), key)))
			}
			for _, id := range c.Trust().Successors() {
				k.Restores += id.String() + " "
			}
			k.Wanted = k.Live.Receives(c.Self().Name)
			hold, _ := seen.Eval.Step(volume.StepHold)
			k.Surplus = !k.Live.Wants(c.Self().Name) && k.Live.Held() && hold.State == lifecycle.StateDone && seen.Eval.Silent == ""
		}
	})
	if err != nil {
		return volumes.Known{}
	}
	return k
}

// imagesOf returns the images of a volume's pods, in this machine's view.
func imagesOf(users []volume.User) (list []string) {
	for _, u := range users {
		list = append(list, u.Images...)
	}
	slices.Sort(list)
	return slices.Compact(list)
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
		for _, ref := range imagesOf(pod.Pods{}.Users(c, o.Key)) {
			refs[ref] = append(refs[ref], o.Key.String())
		}
	}
}
