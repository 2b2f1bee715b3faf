package site

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/traffic"
)

const (
	// A pod is judged by its last keptOutcomes requests, unless they are older than outcomeAge.
	keptOutcomes = 20
	outcomeAge   = 5 * time.Minute
	// minFailures is the least number of failures that is reported. As many successes in a row end the report.
	minFailures = 5
)

// FailingRoute describes a route with pods that fail many of their recent requests. A retry counts as a request.
type FailingRoute struct {
	Site  api.Key
	Path  string
	Cause Cause // the most frequent one
	// Pods lists the failing pods, sorted. Ready is the number of all pods of the route.
	Pods  []netip.AddrPort
	Ready int
	// Requests counts the recent requests to all pods, and Failed those that the failing pods failed.
	Requests, Failed int
}

// Down reports whether nearly all requests of the route fail.
func (f FailingRoute) Down() bool { return nearlyAll(f.Failed, f.Requests) }

func nearlyAll(part, all int) bool { return part*10 >= all*9 }

// target is one pod of a route. It includes the settings that decide about failures, so that an edit of those starts a new history.
type target struct {
	site    api.Key
	path    string
	http2   bool
	timeout time.Duration
	pod     netip.AddrPort
}

func targetOf(site api.Key, r Route, pod netip.AddrPort) target {
	return target{site, r.Path, r.HTTP2, r.Timeout, pod}
}

// history holds the last outcomes of a target.
type history struct {
	ring [keptOutcomes]struct {
		at    time.Time
		cause Cause // "" for a success
	}
	next      int  // the index of the oldest outcome
	successes int  // in a row, since the last failure
	answered  bool // whether the pod has ever answered in the route's protocol

	rejections rejections
	counts     traffic.Counts
}

// outcomes records how requests to pods end. The zero value is ready for use.
type outcomes struct {
	mu sync.Mutex
	of map[target]*history // failing removes the targets that no longer exist
	// routes holds the counts of whole routes. samples removes those that no longer exist.
	routes map[routeKey]*traffic.Counts
}

// record notes the outcome of a request. The cause of a success is "".
func (o *outcomes) record(t target, cause Cause, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()

	h := o.historyLocked(t)
	if cause == "" || cause == CauseServerError {
		h.forgetUnreachable()
	}

	h.answered = h.answered || cause == "" || cause == CauseServerError
	if cause == CauseProtocol && h.answered {
		cause = CauseClosed // it does speak the protocol
	}

	h.ring[h.next].at, h.ring[h.next].cause = now, cause
	h.next = (h.next + 1) % keptOutcomes
	h.successes++
	if cause != "" {
		h.successes = 0
	}
}

func (o *outcomes) historyLocked(t target) *history {
	if o.of == nil {
		o.of = map[target]*history{}
	}
	if o.of[t] == nil {
		o.of[t] = new(history)
	}
	return o.of[t]
}

// forgetUnreachable drops the requests that did not reach the pod. One answer shows that the way and the port are open again.
func (h *history) forgetUnreachable() {
	for i := range h.ring {
		if h.ring[i].cause == CauseUnreachable || h.ring[i].cause == CauseRefused {
			h.ring[i].at, h.ring[i].cause = time.Time{}, ""
		}
	}
}

// failing returns the failing routes of the sites. It forgets the pods that have left their routes, as in a rollout.
func (o *outcomes) failing(sites []Site, endpoints Endpoints, now time.Time) (list []FailingRoute) {
	current := map[target]bool{}
	for _, s := range sites {
		for _, r := range s.Routes {
			histories := o.historiesOf(s, r, endpoints)
			for at := range histories {
				current[targetOf(s.Key, r, at)] = true
			}
			if f, ok := judge(histories, now); ok {
				f.Site, f.Path = s.Key, r.Path
				list = append(list, f)
			}
		}
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.of, func(t target, _ *history) bool { return !current[t] })
	return list
}

// historiesOf returns copies of the histories of a route's current pods.
func (o *outcomes) historiesOf(s Site, r Route, endpoints Endpoints) map[netip.AddrPort]history {
	histories := map[netip.AddrPort]history{}
	for _, b := range r.Backends {
		for _, at := range endpoints(serviceKey(s.Key, b), r.Port) {
			if b.Weight > 0 {
				histories[at] = o.historyOf(targetOf(s.Key, r, at))
			}
		}
	}
	return histories
}

func (o *outcomes) historyOf(t target) history {
	o.mu.Lock()
	defer o.mu.Unlock()
	if h := o.of[t]; h != nil {
		return *h
	}
	return history{}
}

// judge reports whether a route fails: one of its pods has failed often, or all of them together have failed nearly always.
func judge(histories map[netip.AddrPort]history, now time.Time) (f FailingRoute, fails bool) {
	f.Ready = len(histories)
	causes := map[Cause]int{}
	for at, h := range histories {
		requests, failures := h.recent(now)
		f.Requests += requests
		if h.successes >= minFailures || !tooMany(failures, requests) {
			continue
		}

		f.Pods, f.Failed = append(f.Pods, at), f.Failed+len(failures)
		fails = fails || len(failures) >= minFailures
		for _, cause := range failures {
			causes[cause]++
		}
	}
	if !fails && (f.Failed < minFailures || !f.Down()) {
		return FailingRoute{}, false
	}

	slices.SortFunc(f.Pods, netip.AddrPort.Compare)
	f.Cause = slices.MaxFunc(slices.Sorted(maps.Keys(causes)), func(a, b Cause) int { return cmp.Compare(causes[a], causes[b]) })
	return f, true
}

// recent returns the number of the requests that still count, and the cause of each that failed.
func (h *history) recent(now time.Time) (requests int, failures []Cause) {
	for _, o := range h.ring {
		if o.at.IsZero() || now.Sub(o.at) >= outcomeAge {
			continue
		}
		requests++
		if o.cause != "" {
			failures = append(failures, o.cause)
		}
	}
	return requests, failures
}

// tooMany reports whether a pod left half of its requests unanswered, or failed nearly all. An error status needs the higher share,
// because a program may send it for a single page. So does a visitor who gives up, as one does with a long poll.
func tooMany(failures []Cause, requests int) bool {
	unanswered := 0
	for _, cause := range failures {
		if cause != CauseServerError && cause != CauseAbandoned {
			unanswered++
		}
	}
	return requests > 0 && (unanswered*2 >= requests || nearlyAll(len(failures), requests))
}
