package stephost

import (
	"context"

	"starling.dev/starling/host"
	"starling.dev/starling/lifecycle"
)

// Adapt returns a complete host as it is. Any other keeps the parts that it has, and gets a fallback for the rest.
// It need not even be a [host.Host], as long as its steps call none of those methods.
func Adapt(h lifecycle.Host) Host {
	if complete, ok := h.(Host); ok {
		return complete
	}

	return adapter{
		Host:         partOf[host.Host](h, nil),
		Certifier:    partOf[host.Certifier](h, NoCertificates{}),
		DataProvider: partOf[host.DataProvider](h, noData{}),
		Inspector:    partOf[host.Inspector](h, NoInspector{}),
		Leaser:       partOf[host.Leaser](h, noLeases{}),
		Sharer:       partOf[host.Sharer](h, noShares{}),
		Tunneler:     partOf[host.Tunneler](h, NoTunnels{}),
		AlertSender:  partOf[AlertSender](h, NoAlerts{}),
		LoopRunner:   partOf[LoopRunner](h, noLoops{}),
		RecordKeeper: partOf[RecordKeeper](h, NoRecords{}),
		Waker:        partOf[Waker](h, NoSleep{}),
	}
}

// partOf returns whole as a P, or else the fallback.
func partOf[P any](whole any, fallback P) P {
	if part, ok := whole.(P); ok {
		return part
	}
	return fallback
}

// adapter completes a released host. It gets the host's images, containers and volumes only when a step uses them, since a host
// may lack those that its steps don't need.
type adapter struct {
	host.Host
	host.Certifier
	host.DataProvider
	host.Inspector
	host.Leaser
	host.Sharer
	host.Tunneler
	AlertSender
	LoopRunner
	RecordKeeper
	Waker
}

func (a adapter) Has(p Part) bool {
	switch p {
	case Certificates:
		return a.Certifier != NoCertificates{}
	case Data:
		return a.DataProvider != noData{}
	case Leases:
		return a.Leaser != noLeases{}
	case Shares:
		return a.Sharer != noShares{}
	case Sync:
		return a.syncer() != noSync{}
	}
	return false
}

func (a adapter) Refresh(ctx context.Context, ref string) (digest, stale string, err error) {
	images := a.Images()
	return partOf[host.Refresher](images, noRefresh{images}).Refresh(ctx, ref)
}

func (a adapter) notes() host.ImageNotes { return partOf[host.ImageNotes](a.Containers(), noRecords{}) }

func (a adapter) NoteImage(podID, container, resolution, digest string) {
	a.notes().NoteImage(podID, container, resolution, digest)
}

func (a adapter) NotedImage(podID, container, resolution string) string {
	return a.notes().NotedImage(podID, container, resolution)
}

func (a adapter) HasContainer(ctx context.Context, podID, container string) bool {
	return partOf[host.Lookup](a.Containers(), noRecords{}).HasContainer(ctx, podID, container)
}

func (a adapter) imageVolumes() host.ImageVolumes {
	return partOf[host.ImageVolumes](a.Containers(), noRecords{})
}

func (a adapter) HasImageVolumes(podID string) bool { return a.imageVolumes().HasImageVolumes(podID) }

func (a adapter) KeepImageVolumes(ctx context.Context, podID, dir string) error {
	return a.imageVolumes().KeepImageVolumes(ctx, podID, dir)
}

func (a adapter) RemoveImageVolumes(podID string) error {
	return a.imageVolumes().RemoveImageVolumes(podID)
}

func (a adapter) syncer() host.Syncer { return partOf[host.Syncer](a.Volumes(), noSync{}) }

func (a adapter) Sync(ctx context.Context, v host.Volume, machines []string) (host.SyncState, error) {
	return a.syncer().Sync(ctx, v, machines)
}

func (a adapter) Prefetch(ctx context.Context, v host.Volume, machine string, images []string) error {
	return a.syncer().Prefetch(ctx, v, machine, images)
}
