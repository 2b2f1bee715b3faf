package sleep

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// dependencyLimit is how long a pod waits for those that it depends on. It then starts anyway, and its connections wait instead.
const dependencyLimit = time.Minute

// dependency is a pod that may sleep, and that another one requires.
type dependency struct {
	key     api.Key
	id      string
	machine crdt.MachineID
	// onlyStart says that it need not be ready.
	onlyStart bool
}

// Wake wakes a pod of this machine, and returns when it serves, or with onlyStart when its containers run. It counts as traffic.
func (s *Sleeper) Wake(ctx context.Context, podID string, onlyStart bool) error {
	ctx, cancel := context.WithTimeout(ctx, dependencyLimit)
	defer cancel()

	if onlyStart {
		return s.Keep(ctx, podID, Starting)
	}
	return s.Keep(ctx, podID, Awake)
}

// WakeDependencies wakes the pods that a pod requires, on any machine, and waits for them. It only logs a failure, such as that of
// a peer that is too old for the call.
func (s *Sleeper) WakeDependencies(ctx context.Context, key api.Key) {
	ctx, cancel := context.WithTimeout(ctx, dependencyLimit)
	defer cancel()

	var list []dependency
	if err := s.cfg.Core.Query(ctx, func(c *peer.Core) { list = dependenciesOf(c, key) }); err != nil {
		return // the context or the peer has ended
	}

	wait := syncs.Start(list, syncs.All, func(d dependency) {
		if err := s.wakeDependency(ctx, d); err != nil {
			s.cfg.Log.Info("a pod starts although one that it requires may sleep", "object", key, "requires", d.key, "error", err)
		}
	})
	wait()
}

func (s *Sleeper) wakeDependency(ctx context.Context, d dependency) error {
	if d.machine == s.cfg.Self {
		return s.Wake(ctx, d.id, d.onlyStart)
	}
	return s.cfg.WakeAt(ctx, d.machine, d.id, d.onlyStart)
}

// dependenciesOf returns those of a pod that are on machines which answer.
func dependenciesOf(c *peer.Core, key api.Key) (list []dependency) {
	cluster := c.Cluster(nil)
	self, exists := cluster.Object(key)
	if !exists {
		return nil
	}

	for _, text := range pod.Required(self.Fields) {
		named, _ := c.Catalog().KeyFromString(text) // no object has the zero key
		required, exists := cluster.Object(named)
		if !exists {
			continue
		}

		byLabels := len(required.Fields.Keys("spec.select")) > 0
		mayProvide := func(o lifecycle.Outline) bool {
			related := byLabels || o.Key == named || o.Parent == named.String()
			return related && o.Key.Namespace == named.Namespace && o.Key != key
		}
		for o := range cluster.Find("Pod", mayProvide) {
			home, _, _ := pod.Home(o)
			machine, known := c.IDOf(home)
			if known && cluster.Member(home).Alive && pod.SleepsAfter(o) > 0 && pod.Provides(o, required) {
				list = append(list, dependency{o.Key, o.ID, machine, slices.Contains(self.Fields.Strings("spec.whenStarted"), text)})
			}
		}
	}
	return list
}
