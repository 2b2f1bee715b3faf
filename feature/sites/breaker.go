package sites

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/retry"
)

const (
	// tripAfter is the number of failures in a row after which a pod is skipped.
	tripAfter = 5
	// It then gets one request as a retest after firstPause. The pause doubles with each retest, up to longestPause.
	firstPause, longestPause = 10 * time.Second, time.Minute
)

// routeKey identifies a route.
type routeKey struct {
	site api.Key
	path string
}

// breaker is the state of a pod whose last request has failed.
type breaker struct {
	failures    int  // in a row
	unreachable bool // the last one did not reach the pod
	// The others are zero until the breaker trips.
	tripped time.Time
	until   time.Time // the next retest
	backoff retry.Backoff
}

// breakers decides which pods are skipped because they keep failing. One success ends that. The zero value is ready for use.
type breakers struct {
	mu sync.Mutex
	of map[routeKey]map[netip.AddrPort]*breaker // no inner map is empty
}

func (bs *breakers) record(route routeKey, pod netip.AddrPort, cause Cause, now time.Time) {
	bs.mu.Lock()
	defer bs.mu.Unlock()

	if cause == "" {
		bs.removeLocked(route, pod)
		return
	}

	if bs.of == nil {
		bs.of = map[routeKey]map[netip.AddrPort]*breaker{}
	}
	if bs.of[route] == nil {
		bs.of[route] = map[netip.AddrPort]*breaker{}
	}
	b := cmp.Or(bs.of[route][pod], new(breaker))
	bs.of[route][pod] = b

	b.failures++
	b.unreachable = cause == CauseUnreachable
	if b.failures == tripAfter {
		b.backoff = retry.Backoff{First: firstPause, Max: longestPause}
		b.tripped, b.until = now, now.Add(b.backoff.Next())
	}
}

func (bs *breakers) removeLocked(route routeKey, pod netip.AddrPort) {
	delete(bs.of[route], pod)
	if len(bs.of[route]) == 0 {
		delete(bs.of, route)
	}
}

// admit notes that a pod gets a request, and reports whether that is its retest.
func (bs *breakers) admit(route routeKey, pod netip.AddrPort, now time.Time) (retest bool) {
	bs.mu.Lock()
	defer bs.mu.Unlock()

	b := bs.of[route][pod]
	if b == nil || b.tripped.IsZero() || now.Before(b.until) {
		return false
	}
	b.until = now.Add(b.backoff.Next())
	return true
}

// skipped returns those of a service's pods that should get no request now. They are at most half of each cohort, since the others
// would not bear the load, and a fault of all pods is none of a single one. The pods that tripped first are skipped.
//
// An unreachable pod says nothing about its cohort, so only the limit of half of all pods applies to it.
func (bs *breakers) skipped(route routeKey, pods []netip.AddrPort, traits Traits, clock func() time.Time) []netip.AddrPort {
	bs.mu.Lock()
	defer bs.mu.Unlock()

	failing := bs.of[route]
	if failing == nil {
		return nil
	}

	var tripped, list []netip.AddrPort
	room := map[string]int{} // by cohort; a skipped pod takes 2
	for _, at := range pods {
		room[traits.Cohorts[at]]++
		if b := failing[at]; b != nil && !b.tripped.IsZero() {
			tripped = append(tripped, at)
		}
	}

	slices.SortStableFunc(tripped, func(a, b netip.AddrPort) int { return failing[a].tripped.Compare(failing[b].tripped) })
	left := len(pods) / 2
	for _, at := range tripped {
		room[traits.Cohorts[at]] -= 2
		if room[traits.Cohorts[at]] < 0 && !failing[at].unreachable {
			continue
		}

		left--
		if left >= 0 && clock().Before(failing[at].until) {
			list = append(list, at)
		}
	}
	return list
}

// paused returns the pods of a route whose breaker has tripped, and whose retest is not due. Unlike skipped, it has no limit.
func (bs *breakers) paused(route routeKey, now time.Time) map[netip.AddrPort]bool {
	bs.mu.Lock()
	defer bs.mu.Unlock()

	pods := map[netip.AddrPort]bool{}
	for at, b := range bs.of[route] {
		pods[at] = now.Before(b.until)
	}
	return pods
}

// prune forgets the pods that have left their routes. One that comes back, as after a restart, has no failures.
func (bs *breakers) prune(sites []Site, endpoints Endpoints) {
	current := map[routeKey][]netip.AddrPort{}
	keep := func(v visit) {
		for _, b := range v.route.Backends {
			current[v.key()] = append(current[v.key()], endpoints(serviceKey(v.site, b), v.route.Port)...)
		}
	}
	for _, s := range sites {
		for _, r := range s.Routes {
			v := visit{site: s.Key, route: &r}
			keep(v)
			for _, to := range r.Options.Forwards() {
				keep(v.authentication(to))
			}
		}
	}

	bs.mu.Lock()
	defer bs.mu.Unlock()
	for route, failing := range bs.of {
		for _, pod := range without(slices.Collect(maps.Keys(failing)), current[route]) {
			bs.removeLocked(route, pod)
		}
	}
}
