package sites

import (
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
)

// countRoute counts a request as its visitor saw it.
func (o *outcomes) countRoute(route routeKey, failed bool, latency time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.routes == nil {
		o.routes = map[routeKey]*traffic.Counts{}
	}
	if o.routes[route] == nil {
		o.routes[route] = new(traffic.Counts)
	}
	o.routes[route].Record(failed, latency)
}

// countStart counts an attempt that begins.
func (o *outcomes) countStart(t target) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.historyLocked(t).counts.Started++
}

// countPod counts an attempt that has ended.
func (o *outcomes) countPod(t target, failed bool, latency time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.historyLocked(t).counts.Record(failed, latency)
}

// samples returns the counts of the routes and pods that have had requests. It forgets the routes that no longer exist.
func (o *outcomes) samples(sites []Site, endpoints Endpoints) (list []traffic.Sample) {
	o.mu.Lock()
	defer o.mu.Unlock()

	current := map[routeKey]*traffic.Counts{}
	for _, s := range sites {
		for _, r := range s.Routes {
			key := routeKey{s.Key, r.Path}
			if _, seen := current[key]; seen {
				continue // a second route with the same path gets no requests
			}

			current[key] = o.routes[key]
			if counts := o.routes[key]; counts != nil {
				list = append(list, traffic.Sample{Site: s.Key, Path: r.Path, Counts: *counts})
			}
			list = append(list, o.podSamplesLocked(s.Key, r, endpoints)...)
		}
	}
	o.routes = current
	return list
}

// podSamplesLocked returns one sample for each pod of a route that has had requests, even if several of its services select the pod.
func (o *outcomes) podSamplesLocked(site api.Key, r Route, endpoints Endpoints) (list []traffic.Sample) {
	seen := map[netip.AddrPort]bool{}
	for _, b := range r.Backends {
		for _, at := range endpoints(serviceKey(site, b), r.Port) {
			if h := o.of[targetOf(site, r, at)]; h != nil && !seen[at] {
				seen[at] = true
				list = append(list, traffic.Sample{Site: site, Path: r.Path, Service: b.Service, Pod: at, Counts: h.counts})
			}
		}
	}
	return list
}
