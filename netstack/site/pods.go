package site

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
)

// Errors of a request that no pod answered.
var (
	errNoPod    = errors.New("no pod of the service is ready")
	errTooLate  = errors.New("the pod did not respond in time")
	dialTimeout = 2 * time.Second
)

// pods is the proxy's transport. It sends each request to a pod of its route.
type pods struct {
	http1, http2 http.RoundTripper
	outcomes     *outcomes
	now          func() time.Time
}

func newPods(outcomes *outcomes) *pods {
	dial := (&net.Dialer{Timeout: dialTimeout, KeepAlive: 15 * time.Second}).DialContext
	transport := func(protocols *http.Protocols) *http.Transport {
		return &http.Transport{
			DialContext: dial, Protocols: protocols, DisableCompression: true,
			MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 256 << 10,
		}
	}
	one, two := new(http.Protocols), new(http.Protocols)
	one.SetHTTP1(true)
	two.SetUnencryptedHTTP2(true)
	return &pods{transport(one), transport(two), outcomes, time.Now}
}

// choice holds what a request needs to choose its pod.
type choice struct {
	route     Route
	site      api.Key
	endpoints Endpoints
}

type choiceKey struct{}

// pick chooses a service by weight, and one of its pods at random. It ignores pods that were tried,
// and services without other pods.
func (c choice) pick(tried map[netip.AddrPort]bool) (netip.AddrPort, error) {
	type share struct {
		weight int
		pods   []netip.AddrPort
	}
	var shares []share
	sum := 0
	for _, b := range c.route.Backends {
		s := share{weight: b.Weight}
		for _, at := range c.endpoints(api.Key{Kind: "Service", Namespace: c.site.Namespace, Name: b.Service}, c.route.Port) {
			if !tried[at] {
				s.pods = append(s.pods, at)
			}
		}
		if len(s.pods) > 0 && s.weight > 0 {
			shares = append(shares, s)
			sum += s.weight
		}
	}
	if sum == 0 {
		return netip.AddrPort{}, errNoPod
	}
	n := rand.IntN(sum)
	for _, s := range shares {
		if n -= s.weight; n < 0 {
			return s.pods[rand.IntN(len(s.pods))], nil
		}
	}
	panic("a number below the sum of all weights is below some partial sum")
}

// RoundTrip implements http.RoundTripper.
func (p *pods) RoundTrip(r *http.Request) (*http.Response, error) {
	c := r.Context().Value(choiceKey{}).(choice)
	transport := p.http1
	if c.route.HTTP2 {
		transport = p.http2
	}
	tried := map[netip.AddrPort]bool{}
	var last error
	for range c.route.Retries + 1 {
		at, err := c.pick(tried)
		if err != nil {
			return nil, cmp.Or(last, err) // after a failure, there is a ready pod
		}
		tried[at] = true
		began := p.now()
		answer, err := ask(transport, r, at, c.route.Timeout)
		p.record(targetOf(c.site, c.route, at), r, answer, err, began)
		if err == nil {
			return answer, nil
		}
		last = fmt.Errorf("pod at %s: %w", at, err)
		if r.Context().Err() != nil || !mayRepeat(r, err) {
			return nil, last
		}
	}
	return nil, last
}

// record notes how a request to a pod has ended, unless that says nothing about the pod.
func (p *pods) record(t target, r *http.Request, answer *http.Response, err error, began time.Time) {
	now := p.now()
	switch {
	case err == nil:
		p.outcomes.record(t, causeOf(answer, nil, t.http2), now)
		p.outcomes.recordAnswer(t, r, answer, now)
	case abandoned(r, err, now.Sub(began)):
		p.outcomes.record(t, CauseAbandoned, now)
	case !byVisitor(r, err, t.http2):
		p.outcomes.record(t, causeOf(nil, err, t.http2), now)
	}
}

// ask sends the request to one pod. The timeout applies until the pod begins its answer, not to the
// answer's body.
func ask(transport http.RoundTripper, r *http.Request, at netip.AddrPort, timeout time.Duration) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	var connected atomic.Bool
	out := r.Clone(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}))
	out.URL.Host = at.String()
	var body *upload
	if r.Body != nil {
		body = &upload{from: r.Body}
		out.Body = body
	}
	timer := time.AfterFunc(timeout, func() { cancel(errTooLate) })
	answer, err := transport.RoundTrip(out)
	timer.Stop()
	if err != nil {
		if errors.Is(context.Cause(ctx), errTooLate) {
			err = errTooLate
		}
		if r.Context().Err() != nil && !connected.Load() {
			err = errors.Join(err, errVisitor)
		}
		cancel(err)
		return nil, errors.Join(err, body.blame(err))
	}
	context.AfterFunc(r.Context(), func() { cancel(context.Canceled) })
	return answer, nil
}

// mayRepeat reports whether a failed request can be sent to another pod. It can if it never reached
// a pod, or if its method is safe to repeat and it has no body.
func mayRepeat(r *http.Request, err error) bool {
	if unreached(err) {
		return true
	}
	if errors.Is(err, errTooLate) || (r.Body != nil && r.Body != http.NoBody) {
		return false
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	return false
}

// unreached reports whether a request failed before it reached its pod.
func unreached(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}
