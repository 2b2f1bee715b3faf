package oci

import (
	"slices"
	"sync"
	"time"
)

// keptOverruns bounds the overruns that a runtime remembers.
const keptOverruns = 256

// overruns remembers the containers whose last stop has ended with SIGKILL, because their grace was over. The zero value is ready for use.
type overruns struct {
	mu   sync.Mutex
	list []overrun // the latest comes last
}

type overrun struct {
	podID, container string
	grace            time.Duration
	at               time.Time
}

// note records the end of a stop.
func (o *overruns) note(rec record) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.list = slices.DeleteFunc(o.list, func(old overrun) bool { return old.podID == rec.PodID && old.container == rec.Container })
	if rec.Overran {
		o.list = append(o.list[max(len(o.list)+1-keptOverruns, 0):], overrun{rec.PodID, rec.Container, rec.Stop.Grace, now()})
	}
}

// Overran returns when the container's last stop ended with SIGKILL, and the grace that it had. The time is zero if it exited by itself,
// or if an earlier peer stopped it.
func (c Running) Overran(r *Runtime) (at time.Time, grace time.Duration) {
	r.overruns.mu.Lock()
	defer r.overruns.mu.Unlock()

	for _, o := range r.overruns.list {
		if o.podID == c.PodID && o.container == c.Container {
			return o.at, o.grace
		}
	}
	return time.Time{}, 0
}
