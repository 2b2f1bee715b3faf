package daemon

import (
	"context"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/mask"
	"starling.dev/starling/internal/telemetry/usage"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/oci"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// exitWatcher is the task that learns of the exits of containers.
type exitWatcher struct {
	core    *peer.Driver
	runtime *oci.Runtime
	leases  *oci.Leases
	placed  *placed
	masks   mask.Source
	meter   *usage.Meter
}

// Run reports containers that ended by themselves to the core.
func (w *exitWatcher) Run(ctx context.Context) error {
	return w.runtime.Watch(ctx, func(e host.Exit) {
		key, fields, ok := w.placed.podByID(ctx, e.PodID)
		if !ok {
			return
		}
		w.meter.Exited(key, fields, e)
		e.Unleased = w.leases.Ended(e.PodID, e.At)
		if pod.Confidential(fields, fields) {
			e.LastLines = w.masked(ctx, key, e)
		}
		if len(e.LastLines) > 0 {
			e.LastLines = strings.Split(finding.MaskCredentials(strings.Join(e.LastLines, "\n")), "\n")
		}

		failed, code, message := pod.AfterExit(pod.Restart(fields, e.Container), e)
		if !failed {
			w.core.Post(ctx, engine.Again{Key: key, ID: e.PodID, Step: "container"})
			return
		}
		w.core.Post(ctx, engine.Lost{Key: key, ID: e.PodID, Step: "container", At: e.At, Code: code, Message: message})
	})
}

// masked returns the last lines of a container without the values of its pod's secrets, or nil if they must be withheld.
func (w *exitWatcher) masked(ctx context.Context, key api.Key, e host.Exit) []string {
	m, ok := w.masks.Of(ctx, key, e.PodID)
	if !ok {
		return nil
	}
	return m.Lines(e.LastLines)
}
