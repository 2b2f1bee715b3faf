package site

import (
	"cmp"
	"hash/crc32"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/site/internal/forward"
)

// RejectingRoute describes a route whose pods have recently served nothing. They answer with a status of 400 to 499, or redirect
// a request to its own URL.
type RejectingRoute struct {
	Site   api.Key
	Path   string
	Status int            // the most frequent one; 300 to 399 is a redirect to the same URL
	Pod    netip.AddrPort // one of the pods that sent it
	// Persistent says that the pods have never served a request, and that visitors keep asking for one path. A scanner tries many.
	Persistent bool
	// Served says that the pods have served a request at some time, so they understand the route's paths.
	Served bool `json:",omitempty"`
	// Sudden says that the pods have served a request within outcomeAge, and have rejected many since.
	Sudden bool `json:",omitempty"`
	// Regressed says that the pods now answer with Status to the method and path that they served last.
	Regressed bool `json:",omitempty"`
	// Stripped says that the pods get the path without the route's, and Encrypted that they get TLS.
	Stripped, Encrypted bool `json:",omitempty"`
}

// rejections holds the answers of a pod since it last served a request.
type rejections struct {
	served        time.Time // zero if it never has
	servedRequest uint32    // the checksum of that request's method and path
	ring          [keptOutcomes]rejection
	next          int // the index of the oldest one
}

type rejection struct {
	at      time.Time
	status  int
	request uint32 // a checksum that identifies the request, since a path may be long or secret
}

// recordAnswer notes whether a pod has served a request. r is the request as the pod got it.
func (o *outcomes) recordAnswer(t target, r *http.Request, answer *http.Response, now time.Time) {
	if answer.StatusCode >= http.StatusInternalServerError {
		return
	}
	rejected := answer.StatusCode >= http.StatusBadRequest || redirectsToItself(r, answer)

	o.mu.Lock()
	defer o.mu.Unlock()
	o.routeHistoryLocked(t.allPods()).compare(t.pod, r, answer, now)

	pod := o.historyLocked(t)
	pod.throttling.note(answer.StatusCode, now)
	pod.upgrades.note(r, answer.StatusCode, now)
	if answer.StatusCode == http.StatusTooManyRequests || pod.upgrades.last.at.Equal(now) {
		o.declined = now
	}

	h, request := &pod.rejections, crc32.ChecksumIEEE([]byte(r.Method+" "+r.URL.Path))
	if !rejected {
		h.served, h.servedRequest = now, request
		return
	}
	h.ring[h.next] = rejection{now, answer.StatusCode, request}
	h.next = (h.next + 1) % keptOutcomes
}

// redirectsToItself reports whether an answer makes a browser repeat its request. With a new cookie, it is another request.
func redirectsToItself(r *http.Request, answer *http.Response) bool {
	location := answer.Header.Get("Location")
	if answer.StatusCode/100 != 3 || location == "" || r.Method != http.MethodGet || answer.Header.Get("Set-Cookie") != "" {
		return false
	}

	asked := &url.URL{Scheme: r.Header.Get("X-Forwarded-Proto"), Host: r.Host, Path: r.URL.Path, RawQuery: r.URL.RawQuery}
	to, err := asked.Parse(location)
	return err == nil && to.Scheme == asked.Scheme && strings.EqualFold(to.Host, asked.Host) && to.RequestURI() == asked.RequestURI()
}

// rejecting returns the routes of the sites that serve nothing.
func (o *outcomes) rejecting(sites []Site, endpoints Endpoints, now time.Time) (list []RejectingRoute) {
	for _, s := range sites {
		for _, r := range s.Routes {
			if f, ok := judgeRejections(o.historiesOf(s, r, endpoints), now); ok {
				f.Site, f.Path = s.Key, r.Path
				f.Stripped, f.Encrypted = r.Options != nil && r.Options.Strip != "", r.PodTLS != forward.TLS{}
				list = append(list, f)
			}
		}
	}
	return list
}

// judgeRejections reports whether the pods of a route have recently rejected many requests, and served none since.
// Soon after a success, only refused logins and repeats of the last served request count, since a scanner causes the others.
func judgeRejections(histories map[netip.AddrPort]history, now time.Time) (f RejectingRoute, rejects bool) {
	statuses, requests, senders := map[int]int{}, map[uint32]int{}, map[int]netip.AddrPort{}
	regressed := map[int]bool{} // by status
	all := 0

	var last rejections // of the pod that has served last
	pods := slices.SortedFunc(maps.Keys(histories), netip.AddrPort.Compare)
	for _, at := range pods {
		if h := histories[at].rejections; h.served.After(last.served) {
			last = h
		}
	}
	f.Sudden = now.Sub(last.served) < outcomeAge

	for _, at := range pods {
		for _, r := range histories[at].rejections.ring {
			wasServed := !last.served.IsZero() && r.request == last.servedRequest
			counts := !f.Sudden || r.status == http.StatusUnauthorized || wasServed
			if counts && r.at.After(last.served) && now.Sub(r.at) < outcomeAge {
				all++
				statuses[r.status]++
				requests[r.request]++
				regressed[r.status] = regressed[r.status] || wasServed
				senders[r.status] = cmp.Or(senders[r.status], at)
			}
		}
	}
	if all < minFailures || (f.Sudden && all < keptOutcomes/2) {
		return f, false
	}

	f.Status = slices.MaxFunc(slices.Sorted(maps.Keys(statuses)), func(a, b int) int { return cmp.Compare(statuses[a], statuses[b]) })
	f.Pod, f.Regressed = senders[f.Status], regressed[f.Status]
	f.Served = !last.served.IsZero()
	f.Persistent = !f.Served && slices.Max(slices.Collect(maps.Values(requests))) >= keptOutcomes/2
	return f, true
}
