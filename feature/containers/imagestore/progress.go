package imagestore

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/containerd/containerd/v2/core/snapshots"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
)

// unpackLook is how often a long call measures the layers that containerd is unpacking.
const unpackLook = time.Minute

// progressWatchers holds the contexts of the calls that wait for images. Any transfer is progress for all of them,
// since one may wait for a name or a layer that another is fetching. Each transfer notices by itself if it stalls.
type progressWatchers struct{ contexts sync.Map }

func (p *progressWatchers) report() {
	for ctx := range p.contexts.Range {
		lifecycle.Progressed(ctx.(context.Context))
	}
}

// reportProgress tells the step with this context whenever bytes arrive or are unpacked, until stop is called.
func (s *Store) reportProgress(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(s.in(ctx))
	s.progress.contexts.Store(ctx, nil)

	var watching sync.WaitGroup
	watching.Go(func() {
		var before int64
		for syncs.After(ctx, unpackLook) {
			now := s.unpacking(ctx)
			if now != before {
				lifecycle.Progressed(ctx)
			}
			before = now
		}
	})

	return func() {
		s.progress.contexts.Delete(ctx)
		cancel()
		watching.Wait()
	}
}

// unpacking returns the size of the layers that containerd is unpacking. Layers that can't be measured don't count.
func (s *Store) unpacking(ctx context.Context) (bytes int64) {
	service := s.client.SnapshotService(Snapshotter)
	_ = service.Walk(ctx, func(ctx context.Context, info snapshots.Info) error {
		if info.Kind == snapshots.KindActive && strings.HasPrefix(info.Name, snapshots.UnpackKeyPrefix) {
			usage, _ := service.Usage(ctx, info.Name)
			bytes += usage.Size
		}
		return nil
	})

	return bytes
}
