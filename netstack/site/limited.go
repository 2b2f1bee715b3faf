package site

import (
	"maps"
	"net/http"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// LimitedRoute describes a route that has recently ended several requests at one of its own limits.
type LimitedRoute struct {
	Site api.Key
	Path string
	// Status names the limit: 413 for the size of a body, and 504 for the timeout. Limit is its value, in bytes or nanoseconds.
	Status int
	Limit  int64
}

// limitStatuses are the statuses with which a route answers at its limits.
var limitStatuses = []int{http.StatusRequestEntityTooLarge, http.StatusGatewayTimeout}

// limitHits records the requests that routes have ended at their limits. The zero value is ready for use.
type limitHits struct {
	mu sync.Mutex
	of map[limitKey]hits // limited removes the limits that no longer exist
}

// limitKey includes the limit's value, so that the count starts over when that changes.
type limitKey struct {
	route  routeKey
	status int
	limit  int64
}

// hits holds the times of the latest requests that have reached a limit.
type hits struct {
	times  [minFailures]time.Time
	oldest int // an index of times
}

// limitOf returns the limit at which a route answers with a status, or 0.
func limitOf(r *Route, status int) int64 {
	switch {
	case status == http.StatusGatewayTimeout:
		return int64(r.Timeout)
	case status == http.StatusRequestEntityTooLarge && r.Options != nil:
		return r.Options.MaxBody
	}
	return 0
}

// note records a status that the site itself has sent, if that stands for a limit.
func (l *limitHits) note(v visit, status int, now time.Time) {
	key := limitKey{v.key(), status, limitOf(v.route, status)}
	if key.limit == 0 {
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of == nil {
		l.of = map[limitKey]hits{}
	}
	h := l.of[key]
	h.times[h.oldest] = now
	h.oldest = (h.oldest + 1) % len(h.times)
	l.of[key] = h
}

// limited returns the limits that several requests have reached lately. It forgets the timeouts of failing routes, since their pods
// are at fault.
func (l *limitHits) limited(sites []Site, failing []FailingRoute, now time.Time) (list []LimitedRoute) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.of) == 0 {
		return nil
	}

	for _, f := range failing {
		maps.DeleteFunc(l.of, func(key limitKey, _ hits) bool {
			return key.route == routeKey{f.Site, f.Path} && key.status == http.StatusGatewayTimeout
		})
	}

	kept := map[limitKey]hits{}
	for _, s := range sites {
		for _, r := range s.Routes {
			for _, status := range limitStatuses {
				key := limitKey{routeKey{s.Key, r.Path}, status, limitOf(&r, status)}
				h, known := l.of[key]
				if !known {
					continue
				}

				kept[key] = h
				if now.Sub(h.times[h.oldest]) < outcomeAge {
					list = append(list, LimitedRoute{s.Key, r.Path, status, key.limit})
				}
			}
		}
	}
	l.of = kept
	return list
}
