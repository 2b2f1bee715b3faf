package machine

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/engine"
)

// deviceRecheck is how often FollowDevices looks for changes.
const deviceRecheck = 10 * time.Second

// deviceList holds the devices of the machine at one time.
type deviceList struct {
	cdi, nodes []string
	invalid    error  // of CDI files
	noSync     string // see host.MachineFacts
}

func (f *Facts) listDevices() *deviceList {
	names, invalid := kernel.CDI(f.CDIDirs)
	list := &deviceList{cdi: names, nodes: kernel.DeviceNodes(os.DirFS("/dev")), invalid: invalid}
	if err := f.CheckSync(); err != nil {
		list.noSync = err.Error()
	}
	return list
}

// CheckSync runs the inventory step again if the machine has just become able to keep synchronous volumes, as when its tunnel appears.
func (w *Watcher) CheckSync(ctx context.Context) {
	if known := w.Facts.devicesKnown.Load(); known != nil && known.noSync != "" && w.Facts.CheckSync() == nil {
		w.Core.Post(ctx, engine.Again{Key: w.Self(), Step: "inventory"})
	}
}

// FollowDevices runs the inventory step again when a device appears or disappears, or a requirement of synchronous volumes does.
func (w *Watcher) FollowDevices(ctx context.Context) error {
	logged := ""
	for syncs.Tick(ctx, deviceRecheck) {
		now, known := w.Facts.listDevices(), w.Facts.devicesKnown.Load()
		if known == nil || !slices.Equal(now.cdi, known.cdi) || !slices.Equal(now.nodes, known.nodes) || now.noSync != known.noSync {
			w.Core.Post(ctx, engine.Again{Key: w.Self(), Step: "inventory"})
		}

		problem := fmt.Sprint(now.invalid)
		if now.invalid != nil && problem != logged {
			w.Log.Warn("pods can't use some CDI devices", "error", now.invalid)
		}
		logged = problem
	}
	return nil
}
