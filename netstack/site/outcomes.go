package site

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/telemetry/traffic"
)

const (
	// A pod or a route is judged by its last keptOutcomes requests, until outcomeAge has passed since its last failure.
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
	// Requests and Failed count the route's latest requests if it is down. Otherwise Requests counts the recent requests of each pod,
	// and Failed those that the failing pods failed.
	Requests, Failed int
	// Partial says that the route's latest requests show no outage, whatever the counts. A process of an earlier release leaves it out.
	Partial bool `json:",omitempty"`
}

// Down reports whether nearly all requests of the route fail.
func (f FailingRoute) Down() bool { return !f.Partial && nearlyAll(f.Failed, f.Requests) }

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

// allPods returns the target that stands for the whole route.
func (t target) allPods() target {
	t.pod = netip.AddrPort{}
	return t
}

// routeHistory holds the last outcomes of a route. Those of its pods can't show an outage, since a skipped pod gets few requests.
type routeHistory struct {
	tally
	lastDown time.Time // of the last failure with which the route was down
	// repaired is lastDown as it was when a pod last recovered from an outage. No pod is blamed unless it has failed since.
	repaired time.Time
	// comparisons is nil until a pod has refused a request.
	comparisons *comparisons
}

// history holds the last outcomes of a target.
type history struct {
	tally
	inOutage bool // whether the route was down at the pod's last failure
	answered bool // whether the pod has ever answered in the route's protocol

	rejections rejections
	throttling throttling
	upgrades   upgrades
	defects    defects
	counts     traffic.Counts
}

// outcomes records how requests to pods end. The zero value is ready for use.
type outcomes struct {
	mu sync.Mutex
	of map[target]*history // failing removes the targets that no longer exist
	// latest holds the histories of whole routes, by [target.allPods]. failing removes those too.
	latest map[target]*routeHistory
	// routes holds the counts of whole routes. samples removes those that no longer exist.
	routes map[routeKey]*traffic.Counts
	// declined is when a pod last answered with 429, or declined a WebSocket.
	declined time.Time
	// lastDefect is when a pod last sent an answer with a [Defect].
	lastDefect time.Time
}

// isRecent reports whether one of the times in o lies within outcomeAge.
func (o *outcomes) isRecent(field *time.Time, now time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return now.Sub(*field) < outcomeAge
}

// record notes the outcome of a request. The cause of a success is "".
func (o *outcomes) record(t target, cause Cause, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()

	h, route := o.historyLocked(t), o.routeHistoryLocked(t.allPods())
	h.answered = h.answered || cause == "" || cause == CauseServerError
	if cause == CauseProtocol && h.answered {
		cause = CauseClosed // it does speak the protocol
	}

	h.add(outcome{now, t.pod, cause})
	route.add(outcome{now, t.pod, cause})
	switch {
	case cause != "":
		h.inOutage = route.down(now)
		if h.inOutage {
			route.lastDown = now
		}
	case h.inOutage && h.successes == minFailures:
		route.repaired = route.lastDown
	}
}

func (o *outcomes) routeHistoryLocked(t target) *routeHistory {
	if o.latest == nil {
		o.latest = map[target]*routeHistory{}
	}

	route := o.latest[t]
	if route == nil {
		route = new(routeHistory)
		o.latest[t] = route
	}
	return route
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

// failing returns the failing routes of the sites. It forgets the pods that have left their routes, as in a rollout.
func (o *outcomes) failing(sites []Site, endpoints Endpoints, now time.Time) (list []FailingRoute) {
	current := map[target]bool{}
	for _, s := range sites {
		for _, r := range s.Routes {
			histories := o.historiesOf(s, r, endpoints)
			for at := range histories {
				current[targetOf(s.Key, r, at)] = true
			}

			whole := targetOf(s.Key, r, netip.AddrPort{})
			current[whole] = true
			if f, ok := judge(o.pruneRoute(whole, histories), histories, now); ok {
				f.Site, f.Path = s.Key, r.Path
				list = append(list, f)
			}
		}
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.of, func(t target, _ *history) bool { return !current[t] })
	maps.DeleteFunc(o.latest, func(t target, _ *routeHistory) bool { return !current[t] })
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

// pruneRoute forgets the failures of the pods that have left a route, and returns a copy of its history.
func (o *outcomes) pruneRoute(t target, pods map[netip.AddrPort]history) routeHistory {
	o.mu.Lock()
	defer o.mu.Unlock()

	route := o.latest[t]
	if route == nil {
		return routeHistory{}
	}
	route.forget(func(old *outcome) bool {
		_, current := pods[old.pod]
		return old.cause != "" && !current
	})
	return *route
}

// judge reports whether a route fails: nearly all of its latest requests have failed, or one of its pods has failed often.
func judge(route routeHistory, histories map[netip.AddrPort]history, now time.Time) (f FailingRoute, fails bool) {
	down := route.down(now)
	if down {
		now = route.failed // the verdict stays as it is, until it expires as a whole
	}

	var causes []Cause
	for at, h := range histories {
		requests, failures := h.recent(now)
		f.Requests += requests
		blamed := tooMany(failures, requests) && h.failed.After(route.repaired)
		if h.successes < minFailures && (blamed || (down && len(failures) > 0)) {
			f.Pods, causes = append(f.Pods, at), append(causes, failures...)
			fails = fails || down || len(failures) >= minFailures
		}
	}
	if !fails {
		return FailingRoute{}, false
	}

	if down {
		f.Requests, causes = route.recent(now)
	}
	f.Ready, f.Failed, f.Partial, f.Cause = len(histories), len(causes), !down, mostFrequent(causes)
	slices.SortFunc(f.Pods, netip.AddrPort.Compare)
	return f, true
}

func mostFrequent(causes []Cause) Cause {
	count := map[Cause]int{}
	for _, cause := range causes {
		count[cause]++
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(count)), func(a, b Cause) int { return cmp.Compare(count[a], count[b]) })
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
