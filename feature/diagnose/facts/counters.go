package facts

import (
	"time"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/rules/container"
)

const (
	// rateWindow is the time over which the rates of counters are measured.
	rateWindow = time.Minute
	// sampleGap is the least time for a rate, and between two samples that are kept, however often somebody asks.
	sampleGap = 10 * time.Second
)

// counterHistory gives times to the kernel's counters of one container, by comparing them between looks.
type counterHistory struct {
	kills, forks eventCounter
	// samples is sorted by time, and never empty. Only the first may be older than rateWindow.
	samples []counterSample
	tcp     tcpHistory
}

type counterSample struct {
	at        time.Time
	throttled time.Duration
	refaults  uint64
}

// newCounterHistory begins the history of a container that has run for some time.
func newCounterHistory(n oci.Counters, age time.Duration, now time.Time) *counterHistory {
	first := counterSample{at: now.Add(-age)}
	if age >= rateWindow { // the average since its start says nothing about the present
		first = counterSample{now, n.Throttled, n.Refaults}
	}

	// Earlier events count as evenly spread, so frequent ones are recent and rare ones are old.
	spread := func(count uint64) eventCounter {
		return eventCounter{count, now.Add(-age / time.Duration(max(count, 1)))}
	}
	return &counterHistory{kills: spread(n.OOMKills), forks: spread(n.FailedForks), samples: []counterSample{first}}
}

func (h *counterHistory) update(n oci.Counters, now time.Time) container.Kernel {
	k := container.Kernel{
		Kills: h.kills.update(n.OOMKills, now), AtMemoryLimit: n.AtMemoryLimit, Unreclaimable: int64(n.Unreclaimable),
		FailedForks: h.forks.update(n.FailedForks, now), Processes: n.Processes, MaxProcesses: n.MaxProcesses, Frozen: n.Frozen,
	}

	for len(h.samples) > 1 && now.Sub(h.samples[1].at) >= rateWindow {
		h.samples = h.samples[1:]
	}
	first := h.samples[0]
	if span := now.Sub(first.at); span >= sampleGap {
		k.Throttled = min((n.Throttled-first.throttled).Seconds()/span.Seconds(), 1)
		k.Refaults = (float64(n.Refaults) - float64(first.refaults)) / span.Seconds()
	}

	if now.Sub(h.samples[len(h.samples)-1].at) >= sampleGap {
		h.samples = append(h.samples, counterSample{now, n.Throttled, n.Refaults})
	}
	return k
}

// eventCounter remembers when a count last grew.
type eventCounter struct {
	count uint64
	grew  time.Time
}

func (e *eventCounter) update(count uint64, now time.Time) container.Events {
	if count > e.count {
		e.grew = now
	}
	e.count = count
	return container.Events{Count: count, Age: now.Sub(e.grew)}
}
