package sites

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/feature/sites/traffic"
)

const (
	// keptRequests limits the requests of a route that are known to work.
	keptRequests = 128
	// witnesses is the number of addresses whose successes show that a request works. One would not do, since a bot's redirect to the
	// login page is a success too.
	witnesses = 2
)

// regressions follows the requests that have worked at any pod of a route, by their pattern. So it outlasts a rollout.
type regressions map[string]*knownRequest

type knownRequest struct {
	used time.Time
	// worked holds the first addresses for which it has ever succeeded.
	worked []netip.Addr
	series failureSeries
}

// failureSeries holds the failures of a request since it last worked. It is zero while that works.
type failureSeries struct {
	count       int
	first, last time.Time
	// failed holds the first addresses whose last try has failed, and served those with a success during the series.
	failed, served []netip.Addr
	// These are of the last failure.
	status int
	pod    netip.AddrPort
}

func (r regressions) addSuccess(request string, visitor netip.Addr, now time.Time) {
	known := r[request]
	if known == nil {
		r.makeRoom()
		known = new(knownRequest)
		r[request] = known
	}
	known.used, known.worked = now, withVisitor(known.worked, visitor, witnesses)

	s := &known.series
	if s.count == 0 {
		return
	}
	s.failed = slices.DeleteFunc(s.failed, func(a netip.Addr) bool { return a == visitorID(visitor) })
	s.served = withVisitor(s.served, visitor, witnesses)
	if len(s.served) == witnesses || len(s.failed) == 0 {
		*s = failureSeries{}
	}
}

func (r regressions) addFailure(request string, e event, pod netip.AddrPort, now time.Time) {
	known := r[request]
	if known == nil {
		return
	}

	s := &known.series
	if now.Sub(s.last) >= outcomeAge {
		*s = failureSeries{first: now}
	}
	s.count++
	s.last, s.status, s.pod = now, e.status, pod
	s.failed = withVisitor(s.failed, e.visitor, traffic.ManyVisitors+1) // one of them may succeed later
	known.used = now
}

// makeRoom evicts the request that was used longest ago. Those of a single visitor go first, as long as they fill a quarter of the
// table. So a scanner's many paths replace each other, and a new request has time to find its second visitor.
func (r regressions) makeRoom() {
	if len(r) < keptRequests {
		return
	}

	type candidate struct {
		request string
		used    time.Time
	}
	var oldest, oldestSingle candidate
	singles := 0
	for request, known := range r {
		if oldest.request == "" || known.used.Before(oldest.used) {
			oldest = candidate{request, known.used}
		}
		if len(known.worked) == witnesses || known.series.count > 0 {
			continue
		}
		singles++
		if singles == 1 || known.used.Before(oldestSingle.used) {
			oldestSingle = candidate{request, known.used}
		}
	}

	if singles >= keptRequests/4 {
		oldest = oldestSingle
	}
	delete(r, oldest.request)
}

// appendRows adds the requests that fail now. A series ends with the pod of its last failure, as in a rollback.
func (r regressions) appendRows(list []traffic.Outcome, route target, exists func(netip.AddrPort) bool, now time.Time) []traffic.Outcome {
	for _, request := range slices.Sorted(maps.Keys(r)) {
		s := &r[request].series
		if s.count > 0 && (now.Sub(s.last) >= outcomeAge || !exists(s.pod)) {
			*s = failureSeries{}
		}
		if s.count < minRepeats {
			continue
		}

		list = append(list, traffic.Outcome{
			Site: route.site, Path: route.path, Result: traffic.Regressed, Status: s.status, Request: request,
			Count: s.count, First: s.first, Last: s.last, Visitors: min(len(s.failed), traffic.ManyVisitors),
		})
	}
	return list
}

// withVisitor adds a visitor to a list of different ones, unless that has reached a length.
func withVisitor(list []netip.Addr, visitor netip.Addr, most int) []netip.Addr {
	if len(list) >= most || slices.Contains(list, visitorID(visitor)) {
		return list
	}
	return append(list, visitorID(visitor))
}

// visitorID returns one address for all those of a visitor. One host has a whole prefix, while each pod has one private address.
func visitorID(visitor netip.Addr) netip.Addr {
	if visitor.Is6() && !visitor.IsPrivate() {
		return netip.PrefixFrom(visitor, 64).Masked().Addr()
	}
	return visitor
}
