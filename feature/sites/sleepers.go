package sites

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// preferAwake revises a choice among pods that may sleep, so that a visitor waits for one of them at most. Further pods wake in
// the background when those that are awake are busy. The choice keeps its cohort, since each revision needs its share of requests.
func (p *pods) preferAwake(v visit, to choice) choice {
	if to.traits.SleepsAfter == 0 || to.traits.Affinity || len(to.among) == 1 {
		return to
	}

	cohorts := to.traits.Cohorts
	alike := slices.DeleteFunc(slices.Clone(to.among), func(at netip.AddrPort) bool { return cohorts[at] != cohorts[to.pod] })
	spare := to
	to.pod, spare.pod = p.sleepers.choose(alike, p.attempts.counts(), to.traits.SleepsAfter, p.now())
	if spare.pod.IsValid() {
		go p.wake(v, spare)
	}
	return to
}

// wake returns when a pod is awake, or after the timeout of a dial.
func (p *pods) wake(v visit, to choice) {
	err := backendOf(v, to).Knock(context.Background())
	if err == nil {
		p.sleepers.answered(to.pod, p.now())
	}
}

// sleeper is the record of a pod that may sleep.
type sleeper struct {
	idle time.Duration // after which it sleeps
	// awakeUntil is the earliest time at which it may sleep again. It is zero until the pod has answered.
	awakeUntil time.Time
	// wakingUntil is when the site stops expecting the pod to wake. It is zero after an answer.
	wakingUntil time.Time
}

// sleepers infers from their answers which pods are awake, since only a pod's own machine knows. The zero value is ready for use.
type sleepers struct {
	mu sync.Mutex
	of map[netip.AddrPort]sleeper
}

// choose returns the pod for a request, and maybe a spare one to wake. open counts the requests of each. All machines have the
// pods in one order and prefer the first, so that it is the last to fall asleep.
func (ss *sleepers) choose(
	pods []netip.AddrPort, open map[netip.AddrPort]int, idle time.Duration, now time.Time,
) (chosen, spare netip.AddrPort) {
	ss.mu.Lock()
	defer ss.mu.Unlock()

	if ss.of == nil {
		ss.of = map[netip.AddrPort]sleeper{}
	}
	waking := sleeper{idle: idle, wakingUntil: now.Add(wakeTimeout)}
	awake := slices.DeleteFunc(slices.Clone(pods), func(at netip.AddrPort) bool {
		return ss.of[at].idle != idle || !now.Before(ss.of[at].awakeUntil)
	})
	if len(awake) > 0 {
		chosen = slices.MinFunc(awake, func(a, b netip.AddrPort) int { return open[a] - open[b] })
	} else {
		chosen = pods[0]
		ss.of[chosen] = waking
	}

	for _, at := range without(pods, awake) {
		needed := open[chosen] > 0 || at == pods[0]
		if needed && !now.Before(ss.of[at].wakingUntil) {
			ss.of[at] = waking
			return chosen, at
		}
	}
	return chosen, netip.AddrPort{}
}

// answered notes that a pod is awake. It ignores pods that never sleep.
func (ss *sleepers) answered(pod netip.AddrPort, now time.Time) {
	ss.mu.Lock()
	defer ss.mu.Unlock()

	if s, known := ss.of[pod]; known {
		ss.of[pod] = sleeper{idle: s.idle, awakeUntil: now.Add(s.idle)}
	}
}

// prune forgets the pods that may be asleep, and so in time those that are gone.
func (ss *sleepers) prune(now time.Time) {
	ss.mu.Lock()
	defer ss.mu.Unlock()

	maps.DeleteFunc(ss.of, func(_ netip.AddrPort, s sleeper) bool { return now.After(s.awakeUntil) && now.After(s.wakingUntil) })
}
