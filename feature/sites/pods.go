package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/filter"
	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/kinds/site/routing"
)

// Errors of a request that no pod answered.
var (
	errNoPod   = errors.New("no pod of the service is ready")
	errRefused = errors.New("no Allow permits this pod to connect to those of the route, and their `admit` does not name its project")
)

const (
	dialTimeout = 2 * time.Second
	// wakeTimeout replaces it for a pod that may sleep, unless the route's timeout is longer.
	wakeTimeout = time.Minute
)

// pods passes each request to a pod of its route.
type pods struct {
	endpoints Endpoints
	traits    func(service api.Key, port string) Traits
	log       *slog.Logger
	now       func() time.Time

	callers  atomic.Pointer[callers]
	client   forward.Client
	attempts attempts
	visitors visitors
	changes  broadcast // of the results of endpoints and traits
	outcomes outcomes
	breakers breakers
	sleepers sleepers
	// requests counts the requests for pods, and failed those that got a status of 500 or more. Failures
	// stop an upgrade, so failed leaves out those that an invalid request can cause.
	requests, failed atomic.Int64
	// held has the requests that a hold has made wait, until they have an answer.
	held *sharedPlaces
	// heldBacklogs has the connections of HTTP/2 that buffer a large body of such a request.
	heldBacklogs *sharedPlaces
}

// visit is a request that has found its route.
type visit struct {
	site      api.Key
	route     *Route
	client    netip.Addr    // the visitor's address, which selects the pod of a service with affinity
	caller    *Caller       // nil unless the site is internal
	errorPage *routing.Page // may be nil
	visitor   *visitor
	isLogin   bool // it goes to the service of forward authentication, which admits the site's calls
}

func (v visit) key() routeKey { return routeKey{v.site, v.route.Path} }

// fromOutside returns the visit without the limits of its caller.
func (v visit) fromOutside() visit {
	v.caller = nil
	return v
}

// serve answers a request. The pod gets r.RequestURI and r.Header as they are; see [forward.Normalize].
func (p *pods) serve(w http.ResponseWriter, r *http.Request, v visit) {
	p.requests.Add(1)
	began := p.now()
	answer, a, err := p.ask(w, r, v)
	if err != nil && errors.Is(context.Cause(r.Context()), errMaintenance) {
		filter.Fail(w, r, v.errorPage, http.StatusServiceUnavailable, errMaintenance.Error())
		return
	}

	failed := err == nil && isServerError(answer.StatusCode)
	if err != nil {
		simple := r.ContentLength == 0 && r.Header.Get("Upgrade") == ""
		failed = r.Context().Err() == nil && !errors.Is(err, errRefused) && (simple || forward.Unsent(err) || errors.Is(err, errNoPod))
	}
	if failed {
		p.failed.Add(1)
	}
	answered := p.now()
	p.outcomes.countRoute(v.key(), failed || (err != nil && !byVisitor(r, err)), answered.Sub(began))

	if err != nil {
		p.log.Debug("could not answer a request", "host", r.Host, "path", r.URL.Path, "error", err)
		status, reason := refusal(err)
		if status == http.StatusRequestEntityTooLarge {
			p.recordFiltered(v, status)
		}
		filter.Fail(w, r, v.errorPage, status, reason)
		return
	}

	defer p.attempts.end(a)
	if isEndless(answer.Response) {
		p.attempts.end(a) // no drain waits for it
		p.visitors.stream(v.visitor, nil)
	}

	err = answer.Relay()
	p.recordDefect(a, r, answer, answered.Sub(a.began))
	if err != nil {
		panic(http.ErrAbortHandler) // the server breaks the connection, and logs nothing
	}
}

// refusal returns the status and the text for a request that no pod answered. The text contains no addresses of the cluster.
func refusal(err error) (status int, reason string) {
	if long, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return http.StatusRequestEntityTooLarge, fmt.Sprintf("the body may have %d bytes at most", long.Limit)
	}

	switch {
	case errors.Is(err, forward.ErrTimeout) && errors.Is(err, forward.ErrClient):
		return http.StatusRequestTimeout, "the body of the request stopped arriving"
	case errors.Is(err, forward.ErrTimeout):
		return http.StatusGatewayTimeout, "the pod did not respond in time"
	case errors.Is(err, errRefused):
		return http.StatusForbidden, errRefused.Error()
	case errors.Is(err, errNoPod):
		return http.StatusServiceUnavailable, errNoPod.Error()
	case !forward.Unsent(err) && !errors.Is(err, forward.ErrClient):
		return http.StatusBadGateway, "the pod's response is missing or invalid"
	}
	return http.StatusBadGateway, "no pod accepted the request"
}

// ask tries pods until one answers, or until a retry could do something twice. The caller must end the attempt of an answer.
func (p *pods) ask(w http.ResponseWriter, r *http.Request, v visit) (*forward.Response, *attempt, error) {
	s := newSearch(p, v)
	defer s.end()

	var last error
	for {
		to, err := s.next(r.Context())
		if err != nil {
			return nil, nil, cmp.Or(last, err) // after a failure, there is a ready pod
		}

		a := &attempt{
			visit: s.visit, pod: to.pod, tried: s.tried, began: p.now(), doubted: to.traits.Doubted,
			repeatable: s.left > 0 && forward.Repeatable(r),
		}
		retest := p.breakers.admit(v.key(), to.pod, a.began)
		answer, err := p.send(w, r, a, to, &s)
		if err == nil || !s.excuse(to, err) {
			p.record(v, to.pod, r, answer, err, a.began)
		}

		if err != nil {
			p.attempts.end(a)
			last = fmt.Errorf("pod at %s: %w", to.pod, err)
			if !mayRepeat(r, err) {
				return nil, nil, last
			}
			continue
		}

		// The visitor need not suffer for the retest of a pod that was known to fail.
		if retest && a.repeatable && isServerError(answer.StatusCode) && p.hasOther(s.visit, s.tried) {
			answer.Discard()
			p.attempts.end(a)
			continue
		}
		return answer, a, nil
	}
}

// send begins an attempt, and returns when the response begins. With a retry left, it can be aborted until then. A request that
// can't be repeated can be aborted only until it has a connection.
func (p *pods) send(w http.ResponseWriter, r *http.Request, a *attempt, to choice, s *search) (*forward.Response, error) {
	if s.left > 0 {
		var ctx context.Context
		ctx, a.abort = context.WithCancel(r.Context()) // the end of the request releases it
		if !a.repeatable {
			ctx = forward.BeforeSending(ctx, func() { p.attempts.commit(a) })
		}
		r = r.WithContext(ctx)
	}
	p.attempts.begin(a)
	select {
	case <-s.changed:
		p.attempts.abortIf(func(open *attempt) bool { return open == a && failover{p}.isStranded(a) })
	default:
	}

	answer, err := p.client.Send(w, r, backendOf(a.visit, to), a.visit.route.timeoutFor(r))
	aborted := !p.attempts.commit(a)
	switch {
	case aborted && !a.repeatable:
		return nil, errors.Join(errDoubted, forward.ErrUnsent)
	case aborted && err == nil:
		answer.Discard()
		return nil, errDoubted
	case aborted, a.repeatable && a.doubted && to.traits.FailsOverSoon && errors.Is(err, forward.ErrTimeout):
		return nil, errDoubted
	}
	return answer, err
}

// hasOther reports whether a pod is left to try, apart from the fallback.
func (p *pods) hasOther(v visit, tried []netip.AddrPort) bool {
	_, ok := p.pickFrom(v, tried, p.regular)
	return ok
}

func backendOf(v visit, to choice) forward.Backend {
	r := v.route
	b := forward.Backend{Address: to.pod, HTTP2: r.HTTP2, TLS: r.PodTLS, DialTimeout: dialTimeout, Wary: r.HTTP2 && to.traits.FailsOverSoon}
	if v.caller != nil {
		// A second address is for clients with an IPv4 alias, and the source has none.
		b.Source, b.Address = v.caller.Source, netip.AddrPortFrom(cmp.Or(to.traits.First[to.pod.Addr()], to.pod.Addr()), to.pod.Port())
	}
	if to.traits.Sleeps {
		b.DialTimeout = max(wakeTimeout, r.Timeout)
	}
	return b
}

// mayRepeat reports whether a failed request can be sent to another pod. It can if it never reached
// a pod, or if its method is safe to repeat and it has no body.
func mayRepeat(r *http.Request, err error) bool {
	if r.Context().Err() != nil {
		return false
	}
	return forward.Unsent(err) || (forward.Repeatable(r) && !errors.Is(err, forward.ErrTimeout))
}
