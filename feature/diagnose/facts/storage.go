package facts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/diagnose/rules/storage"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/feature/volumes/shares"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// Storage looks at this machine's volumes and shares.
type Storage struct {
	Core       *peer.Driver
	Containers *Containers
	Volumes    *volumes.Store
	Shares     *shares.Mounter
}

// heldVolume is a volume whose home is this machine.
type heldVolume struct {
	// Volume has only the parts that follow from the specs.
	storage.Volume
	// version changes when the data is restored or moves.
	version string
	// writers has the container of each of its Mounts.
	writers []runningContainer
}

// volumeReader reads a part of a volume's snapshot. earlier is the last look at the same version of the data, or zero.
type volumeReader func(v heldVolume, u volumes.Usage, earlier volumeLook, now time.Time) volumeLook

// check returns a check that reads all volumes, and judges them.
func (s *Storage) check(name string, every time.Duration, read volumeReader) observe.Check {
	var reads diskReads[api.Key, volumeLook]
	return observe.NewCheck(name, every, func(ctx context.Context) (found []finding.Finding, err error) {
		held, err := s.held(ctx)
		if err != nil {
			return nil, err
		}

		keys := slices.SortedFunc(maps.Keys(held), api.Key.Compare)
		looks, hung := reads.run(ctx, keys, func(key api.Key, earlier volumeLook) volumeLook { return s.look(held[key], earlier, read) })
		for _, key := range keys {
			found = append(found, storage.VolumeRules.Judge(looks[key].Volume)...)
		}
		if len(hung) > 0 {
			return found, fmt.Errorf("the disk of %s does not answer", hung[0])
		}
		return found, nil
	})
}

// look blocks while the volume's disk hangs.
func (s *Storage) look(v heldVolume, earlier volumeLook, read volumeReader) volumeLook {
	if earlier.version != v.version {
		earlier = volumeLook{}
	}

	look := volumeLook{databases: earlier.databases}
	if u, err := s.Volumes.Usage(v.Key, v.version, v.Size); err == nil { // otherwise it is moving, or a step reports the error
		look = read(v, u, earlier, time.Now())
	}
	look.version = v.version
	return look
}

func (s *Storage) held(ctx context.Context) (map[api.Key]heldVolume, error) {
	held := map[api.Key]heldVolume{}
	err := s.Core.Query(ctx, func(c *peer.Core) {
		cluster := c.Cluster(nil)
		for _, o := range cluster.Objects("Volume") {
			if v := volume.In(cluster, o); !o.Deleted && v.Held() && v.Claim.Machine == c.Self().Name {
				held[v.Key] = heldVolume{version: v.Version(), Volume: storage.Volume{
					Key: v.Key, Owner: o.Fields.String(volume.FieldOwner), Size: v.Size, Full: o.Results["limit"].Code == api.VolumeFull,
				}}
			}
		}
	})
	if err != nil || len(held) == 0 {
		return nil, err
	}

	running, err := s.Containers.running(ctx)
	for _, c := range running {
		for _, m := range c.volumes {
			if v, ok := held[m.Volume]; ok {
				v.Mounts = append(v.Mounts, storage.Mount{Of: c.Ref, Field: m.Field, Path: m.Path, Batch: c.batch})
				v.writers = append(v.writers, c)
				held[m.Volume] = v
			}
		}
	}
	return held, err
}

// checkShares reports the pods whose shares are unavailable.
func (s *Storage) checkShares(ctx context.Context) ([]finding.Finding, error) {
	outages := s.Shares.Outages(ctx)
	if len(outages) == 0 {
		return nil, nil
	}

	var list []storage.Outage
	err := s.Containers.eachStarted(ctx, func(o *lifecycle.Object) {
		for _, outage := range outages {
			if outage.PodID == o.ID {
				list = append(list, storage.Outage{
					Pod: o.Key, Owner: pod.Owner(o), URL: pod.MountedShare(o, outage.ID), Error: fmt.Sprint(outage.Cause), Since: outage.Since,
				})
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return storage.OutageRules.Judge(list...), nil
}
