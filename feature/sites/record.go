package sites

import (
	"cmp"
	"net/http"
	"net/netip"
	"time"

	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/feature/sites/traffic"
)

// record notes how a request to a pod has ended, unless that says nothing about the pod.
func (p *pods) record(v visit, pod netip.AddrPort, r *http.Request, answer *forward.Response, err error, began time.Time) {
	t, now := targetOf(v.site, *v.route, pod), p.now()
	e := event{request: r, visitor: v.client}
	switch {
	case err == nil:
		e.result, e.status = resultOf(r, answer.Response), answer.StatusCode
		p.conclude(v, pod, causeOf(answer.Response, nil, t.http2), began, now)
	case abandoned(r, err, now.Sub(began)) && !v.route.mayStayQuiet(r):
		// A long poll looks the same, but does so in each revision. The breaker has no such comparison.
		e.result = traffic.Abandoned
		if !forward.Unsent(err) {
			p.outcomes.countPod(t, true, now.Sub(began))
		}
	case byVisitor(r, err):
		return
	default:
		cause := causeOf(nil, err, t.http2)
		e.result = traffic.Result(cause)
		p.conclude(v, pod, cause, began, now)
	}
	p.outcomes.record(t, e, now)
}

// recordDial is like record, for a connection that is passed through. The cause of a success is "".
func (p *pods) recordDial(v visit, pod netip.AddrPort, cause Cause, began time.Time) {
	now := p.now()
	p.conclude(v, pod, cause, began, now)
	p.outcomes.record(targetOf(v.site, *v.route, pod), event{result: cmp.Or(traffic.Result(cause), traffic.Served), visitor: v.client}, now)
}

// conclude updates a pod's counts and its breaker. The cause of a success is "".
func (p *pods) conclude(v visit, pod netip.AddrPort, cause Cause, began, now time.Time) {
	if cause != CauseUnreachable { // that is the fault of a machine or a tunnel, and none of the pod's revision
		p.outcomes.countPod(targetOf(v.site, *v.route, pod), cause != "", now.Sub(began))
	}
	p.breakers.record(v.key(), pod, cause, now)
	if cause == "" {
		p.sleepers.answered(pod, now)
	}
}

// recordDefect notes a relayed answer if it was incomplete or slow.
func (p *pods) recordDefect(a *attempt, r *http.Request, answer *forward.Response, took time.Duration) {
	e := event{visitor: a.visit.client}
	uploads := r.ContentLength < 0 || r.ContentLength >= smallBody
	switch {
	case answer.Truncated:
		e.result = traffic.Truncated
	case answer.Overlong:
		e.result = traffic.Overlong
	case took >= time.Second && answer.StatusCode < http.StatusBadRequest && !uploads:
		e.result, e.request = traffic.Slow, r
	default:
		return
	}
	p.outcomes.record(targetOf(a.visit.site, *a.visit.route, a.pod), e, p.now())
}

// recordFiltered notes a request that the options of its route have answered, unless that is a redirect or a preflight.
func (p *pods) recordFiltered(v visit, status int) {
	e := event{status: status, visitor: v.client}
	switch o := v.route.Options; {
	case len(o.Allow) > 0 && !o.Allow.Contains(v.client):
		e.result = traffic.Forbidden
	case status == http.StatusRequestEntityTooLarge && o.MaxBody > 0:
		e.result, e.limit = traffic.TooLarge, o.MaxBody
	case o.Redirect == nil && status != http.StatusNoContent && (o.Basic != nil || o.Forward != nil):
		e.result = traffic.Denied
	default:
		return
	}
	p.outcomes.record(targetOf(v.site, *v.route, netip.AddrPort{}), e, p.now())
}

// recordUnknown notes a host that no site has.
func (p *pods) recordUnknown(host string) {
	if hostName().MatchString(host) {
		p.outcomes.record(target{}, event{result: traffic.UnknownHost, host: host}, p.now())
	}
}
