package usage

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
)

// The load is measured since a reading whose age is usually between these two.
const (
	shortestLoad = 5 * time.Second
	longestLoad  = 30 * time.Second
)

// Load says what has lately kept a machine's processors busy.
type Load struct {
	// Cores is their number, Used how many of them have worked, and ByPods how many for pods.
	Cores        int
	Used, ByPods float64
	// Busiest is the workload or single pod that has used most, or zero, and ByBusiest its number of cores.
	Busiest   api.Key
	ByBusiest float64
	// ByOnePod is the most that one pod of Busiest has used.
	ByOnePod float64
}

// Load returns the load of the last seconds. It is zero until there are two readings.
func (m *Meter) Load(ctx context.Context) (Load, error) {
	if _, err := m.Current(ctx); err != nil {
		return Load{}, err
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.earlier.At.IsZero() {
		return Load{}, nil
	}
	return loadBetween(m.earlier, m.last), nil
}

// keepEarlierLocked keeps the last reading for [Meter.Load], unless a new one follows it too soon.
func (m *Meter) keepEarlierLocked(next time.Time) {
	if next.Sub(m.last.At) >= shortestLoad || next.Sub(m.earlier.At) >= longestLoad {
		m.earlier = m.last
	}
}

func loadBetween(earlier, now Reading) Load {
	passed := now.At.Sub(earlier.At)
	l := Load{Cores: now.Machine.Cores, Used: now.Machine.Since(earlier.Machine).CPU.Seconds() / passed.Seconds()}

	cores, most := map[api.Key]float64{}, map[api.Key]float64{}
	for id, p := range now.Pods {
		owner, used := cmp.Or(p.Owner, p.Key), 0.0
		for _, c := range p.Containers {
			used += c.cores(earlier.Pods[id].container(c.Name), now.At, passed)
		}
		cores[owner], most[owner] = cores[owner]+used, max(most[owner], used)
	}
	for _, key := range slices.SortedFunc(maps.Keys(cores), api.Key.Compare) {
		l.ByPods += cores[key]
		if cores[key] > l.ByBusiest {
			l.Busiest, l.ByBusiest, l.ByOnePod = key, cores[key], most[key]
		}
	}
	return l
}
