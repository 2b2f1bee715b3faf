package facts

import (
	"context"
	"errors"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/data/shares"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/volumes"
)

// volumePatience is how long a check waits for the disks of volumes. Somebody may be waiting for `peer why`.
const volumePatience = time.Second

// Storage looks at this machine's volumes, mounted directories and shares.
type Storage struct {
	Core       *peer.Driver
	Containers *Containers
	Volumes    *volumes.Store
	Shares     *shares.Mounter
	Self       func() string // this machine's name
}

func (s *Storage) volumes(name string, every time.Duration, volumes *checks.Volumes) observe.Check {
	return observe.Check{Name: name, Every: every, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, noContainers := s.Containers.running(ctx)
		held, noVolumes := s.held(ctx)
		if err := errors.Join(noContainers, noVolumes); err != nil {
			return nil, err
		}

		ctx, cancel := context.WithTimeout(ctx, volumePatience)
		defer cancel()
		return volumes.Check(ctx, held, containers)
	}}
}

func (s *Storage) directories() observe.Check {
	directories := &checks.Directories{Now: time.Now}
	return observe.Check{Name: "the mounted directories", Every: time.Minute, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, err := s.Containers.running(ctx)
		if err != nil {
			return nil, err
		}

		ctx, cancel := context.WithTimeout(ctx, volumePatience)
		defer cancel()
		directories.Self = s.Self()
		return directories.Check(ctx, containers), nil
	}}
}

// held returns the volumes whose home is this machine.
func (s *Storage) held(ctx context.Context) ([]checks.Volume, error) {
	var list []checks.Volume
	err := s.Core.Query(ctx, func(c *peer.Core) {
		cluster := c.Cluster(nil)
		for _, o := range cluster.Objects("Volume") {
			v := volume.In(cluster, o)
			if o.Deleted || !v.Held() || v.Claim.Machine != c.Self().Name {
				continue
			}

			list = append(list, checks.Volume{
				Key: v.Key, Owner: o.Fields.String(volume.FieldOwner), Size: v.Size, Full: o.Results["limit"].Code == api.VolumeFull,
				Version: v.Version(),
				Usage: func() (checks.Usage, error) {
					usage, err := s.Volumes.Usage(v.Key, v.Version(), v.Size)
					return checks.Usage(usage), err
				},
			})
		}
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}

// outages reports the pods whose shares are unavailable.
func (s *Storage) outages(ctx context.Context) (found []*apiv1.Finding, err error) {
	outages := s.Shares.Outages(ctx)
	if len(outages) == 0 {
		return nil, nil
	}

	err = s.Containers.eachStarted(ctx, func(o *lifecycle.Object) {
		for _, outage := range outages {
			if url := pod.MountedShare(o, outage.ID); outage.PodID == o.ID && url != "" {
				found = append(found, checks.ShareDown(o.Key, pod.Owner(o), url, outage))
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}
