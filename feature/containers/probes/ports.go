package probes

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// addPortWatch adds the watch of the ports that no probe of a pod covers, if it has any.
func (p *Prober) addPortWatch(list map[string]func(context.Context), o *lifecycle.Object) {
	w := pod.WatchedPorts(o)
	if o.Deleted || w.Run == "" {
		return
	}

	event := engine.Probed{Key: o.Key, ID: o.ID, Container: pod.AllPorts}
	event.Health.Ready = true // ports never delay readiness
	list[fmt.Sprint(o.ID, w.Run, w.Ports)] = func(ctx context.Context) { p.watchPorts(ctx, w, event) }
}

// watchPorts reports each port that opens, until all have.
func (p *Prober) watchPorts(ctx context.Context, w pod.PortWatch, event engine.Probed) {
	last := pod.OpeningReport{Run: w.Run}
	for {
		listening, _ := p.cfg.OpenPorts(event.ID, w.IsDeclared()) // ports that can't be seen count as closed in the end
		report, isFinal := w.Report(last, listening, time.Now())
		if report != last {
			last = report
			event.Health.Opening = report
			p.cfg.Core.Post(ctx, event)
		}

		if isFinal || !syncs.After(ctx, w.Pause(time.Now())) {
			return
		}
	}
}
