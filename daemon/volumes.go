package daemon

import (
	"context"
	"path/filepath"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/oci"
	"starling.dev/starling/peer"
	"starling.dev/starling/server"
	"starling.dev/starling/volumes"
)

func (d *Daemon) buildVolumes(context.Context) error {
	d.volumes = &volumes.Store{
		Dir: filepath.Join(d.cfg.Data, volumes.Dir), Known: d.volumePeers.knownVolume, Dial: d.volumePeers.dialVolume,
		Secret: d.secrets.secretValues, Log: d.cfg.Logger.With("part", "volumes"),
		Pause: func(ctx context.Context, podID string, paused bool) error {
			return oci.Pause(ctx, d.cfg.Namespace, podID, paused)
		},
		Kill:       func(ctx context.Context, podID string) error { return oci.Kill(ctx, d.cfg.Namespace, podID) },
		Companions: d.volumePeers.companions, Leases: d.leases,
		Pull: func(ctx context.Context, image string) error {
			return d.puller.prefetch.pull(ctx, d.runtime.Images(), image)
		},
	}
	if old, _ := filepath.Glob(filepath.Join(d.volumes.Dir, "kept", "*")); len(old) > 0 {
		return api.Errorf(api.DataDirOlder, "%s holds volumes of a build before 0.1.0; move it away, apply the specs again, and copy the files into the new volumes", filepath.Dir(old[0]))
	}
	return oci.ResumeAll(d.cfg.Namespace)
}

// volumePeers connects the store of volumes with the core and with other machines.
type volumePeers struct {
	core      *peer.Driver
	transport *gossip.Transport
}

func (v *volumePeers) knownVolume(ctx context.Context, key api.Key) volumes.Known {
	var k volumes.Known
	err := v.core.Query(ctx, func(c *peer.Core) {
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

func (v *volumePeers) companions(ctx context.Context, key api.Key) ([]volume.State, error) {
	var list []volume.State
	err := v.core.Query(ctx, func(c *peer.Core) {
		if seen, ok := c.See(key); ok {
			list = volume.Companions(c.Cluster(nil), pod.Pods{}, seen.Object)
		}
	})
	return list, err
}

func (v *volumePeers) dialVolume(ctx context.Context, machine string) (*volumes.Call, error) {
	var id crdt.MachineID
	if err := v.core.Query(ctx, func(c *peer.Core) { id, _ = c.IDOf(machine) }); err != nil {
		return nil, err
	}
	return server.NewMemberClient(gossip.PathsOf(v.transport).BulkClient(id), machine).SendVolume(ctx)
}
