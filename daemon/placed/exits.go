package placed

import (
	"context"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/vault/mask"
)

// ExitWatcher is the task that learns of the exits of containers.
type ExitWatcher struct {
	Core    *peer.Driver
	Runtime *oci.Runtime
	Pods    *Pods
	Masks   *mask.Source
	Meter   *usage.Meter
}

// Run reports containers that ended by themselves to the core.
func (w *ExitWatcher) Run(ctx context.Context) error {
	return w.Runtime.Watch(ctx, func(e host.Exit) {
		key, fields, ok := w.Pods.ByID(ctx, e.PodID)
		if !ok {
			return
		}
		w.Meter.Exited(key, fields, e)
		e.Worked = pod.Worked(fields, e)
		e.LastLines = w.masked(ctx, key, e, pod.Confidential(fields, fields))
		if len(e.LastLines) > 0 {
			e.LastLines = strings.Split(finding.MaskCredentials(strings.Join(e.LastLines, "\n")), "\n")
		}

		failed, code, message := pod.AfterExit(pod.Restart(fields, e.Container), e)
		if !failed {
			w.Core.Post(ctx, engine.Again{Key: key, ID: e.PodID, Step: "container"})
			return
		}
		w.Core.Post(ctx, engine.Lost{Key: key, ID: e.PodID, Step: "container", At: e.At, Code: code, Message: message})
	})
}

// masked returns the last lines of a container without its pod's credentials, or nil if they must be withheld.
func (w *ExitWatcher) masked(ctx context.Context, key api.Key, e host.Exit, confidential bool) []string {
	m, ok := w.Masks.Of(ctx, key, e.PodID)
	if confidential && !ok {
		return nil
	}
	return m.Lines(e.LastLines)
}
