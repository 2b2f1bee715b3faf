package sites

import (
	"net/http"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
)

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
func (t target) allPods() target { return t.at(netip.AddrPort{}) }

// at returns the target of another pod of the route.
func (t target) at(pod netip.AddrPort) target {
	t.pod = pod
	return t
}

// event is the end of one request.
type event struct {
	result  traffic.Result
	status  int
	request *http.Request // as the pod got it; nil if the event is counted regardless of it
	host    string        // the unknown one
	limit   int64         // that the body has exceeded
	visitor netip.Addr
}

// outcomes is the table of how requests end. It only counts; the peer's rules judge it. The zero value is ready for use.
type outcomes struct {
	mu sync.Mutex
	// of has the proxy's own answers under [target.allPods], and unknown hosts under the zero target. rows removes the targets that no
	// longer exist.
	of map[target]*history
	// routes holds the counts of whole routes. samples removes those that no longer exist.
	routes map[routeKey]*traffic.Counts
}

func (o *outcomes) record(t target, e event, now time.Time) {
	key, hash := rowKey{result: e.result, status: e.status, request: e.host, limit: e.limit}, uint64(0)
	if e.request != nil {
		hash = hashOf(e.request)
		key.request, key.query = patternOf(e.request), e.request.URL.RawQuery != ""
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.historyLocked(t)
	if e.result == traffic.Served {
		h.addSuccess(hash, now)
	} else {
		h.add(key, hash, e.visitor, now)
	}

	if e.request == nil || !t.pod.IsValid() {
		return
	}
	switch e.result {
	case traffic.Served:
		h.known.addSuccess(key.request, e.visitor, now)
	case traffic.ServerError, traffic.Closed, traffic.Timeout: // a visitor can give up any request
		h.known.addFailure(key.request, e, t.pod, now)
	}
}

func (o *outcomes) historyLocked(t target) *history {
	if h := o.of[t]; h != nil {
		return h
	}
	if o.of == nil {
		o.of = map[target]*history{}
	}

	h := new(history)
	if t.pod.IsValid() {
		route := o.historyLocked(t.allPods())
		h.urls, h.known = route.urls, route.known
	} else {
		h.urls, h.known = new(servedURLs), regressions{}
	}
	o.of[t] = h
	return h
}

// rows returns the table. It forgets old requests, and the pods that have left their routes, as in a rollout.
func (o *outcomes) rows(sites []Site, endpoints Endpoints, now time.Time) (list []traffic.Outcome) {
	targets := targetsOf(sites, endpoints)

	o.mu.Lock()
	defer o.mu.Unlock()
	current := make(map[target]*history, len(o.of))
	for _, t := range targets {
		if h := o.of[t]; h != nil && current[t] == nil {
			current[t] = h
			h.expire(now)
			list = h.appendRows(list, t)
		}
	}
	o.of = current

	for t, h := range current {
		if !t.pod.IsValid() {
			list = h.known.appendRows(list, t, func(pod netip.AddrPort) bool { return current[t.at(pod)] != nil }, now)
		}
	}
	return list
}

// targetsOf returns all targets that can get requests. Some may occur twice.
func targetsOf(sites []Site, endpoints Endpoints) []target {
	list := []target{{}}
	for _, s := range sites {
		for _, r := range s.Routes {
			list = append(list, targetOf(s.Key, r, netip.AddrPort{}))
			for _, b := range r.Backends {
				if b.Weight == 0 {
					continue
				}
				for _, at := range endpoints(serviceKey(s.Key, b), r.Port) {
					list = append(list, targetOf(s.Key, r, at))
				}
			}
		}
	}
	return list
}
