package site

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"starling.dev/starling/api"
)

func answers(code int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(code)
	}
}

func hangs(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// sends writes a text in place of an answer, and closes the connection.
func sends(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			fmt.Fprint(conn, text)
			conn.Close()
		}
	}
}

// impatient returns a visitor that leaves when its request has reached the pod, and that pod.
func impatient() (func(*http.Request) *http.Request, http.HandlerFunc) {
	leave := make(chan context.CancelFunc, 1)
	visitor := func(r *http.Request) *http.Request {
		ctx, cancel := context.WithCancel(r.Context())
		leave <- cancel
		return r.WithContext(ctx)
	}
	return visitor, func(w http.ResponseWriter, r *http.Request) {
		(<-leave)()
		hangs(w, r)
	}
}

func TestCausesOfFailedRequests(t *testing.T) {
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	givesUp, outlasts := impatient()

	for name, c := range map[string]struct {
		pod     http.HandlerFunc // nil if its port is closed
		http2   bool
		timeout time.Duration
		waited  time.Duration // by the proxy's clock
		visit   func(*http.Request) *http.Request
		status  int
		want    Cause
	}{
		"works":            {pod: answers(404), status: 404},
		"sends errors":     {pod: answers(500), status: 500, want: CauseServerError},
		"refuses":          {status: 502, want: CauseRefused},
		"closes":           {pod: sends(""), status: 502, want: CauseClosed},
		"is no web server": {pod: sends("-ERR unknown\r\n"), status: 502, want: CauseProtocol},
		"lacks HTTP2":      {pod: answers(200), http2: true, status: 502, want: CauseProtocol},
		"hangs":            {pod: hangs, timeout: time.Millisecond, status: 504, want: CauseTimeout},
		"visitor leaves":   {pod: hangs, status: 502, visit: func(r *http.Request) *http.Request { return r.WithContext(gone) }},
		"visitor leaves during the dial": {
			pod: hangs, status: 502, waited: shortestWait, visit: func(r *http.Request) *http.Request { return r.WithContext(gone) },
		},
		"visitor gives up": {pod: outlasts, status: 502, waited: shortestWait, visit: givesUp, want: CauseAbandoned},
		"body is invalid": {pod: answers(200), status: 502, visit: func(*http.Request) *http.Request {
			return httptest.NewRequest(http.MethodPost, "http://a/", iotest.ErrReader(io.ErrUnexpectedEOF))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			pod := httptest.NewServer(c.pod)
			defer pod.Close()
			at := netip.MustParseAddrPort(pod.Listener.Addr().String())
			if c.pod == nil {
				pod.Close()
			}

			route := Route{Path: "/", Backends: []Backend{{"web", 100}}, HTTP2: c.http2, Timeout: c.timeout, Retries: 2}
			sites := []Site{{Routes: []Route{route}}}
			h := newHandler(func(api.Key, string) []netip.AddrPort { return []netip.AddrPort{at} }, slog.New(slog.DiscardHandler))
			h.table.Store(newTable(sites))
			now := time.Now()
			h.now = func() time.Time {
				now = now.Add(c.waited)
				return now
			}
			for range minFailures {
				r, w := httptest.NewRequest(http.MethodGet, "http://a/", nil), httptest.NewRecorder()
				if c.visit != nil {
					r = c.visit(r)
				}
				h.ServeHTTP(w, r)
				if w.Code != c.status {
					t.Fatalf("the visitor gets %d %s, want %d", w.Code, w.Body, c.status)
				}
			}

			var got Cause
			for _, f := range h.outcomes.failing(sites, h.endpoints, time.Now()) {
				got = f.Cause
			}
			if got != c.want {
				t.Errorf("the cause is %q, want %q", got, c.want)
			}
		})
	}
}

func TestWhenARouteFails(t *testing.T) {
	causes := map[rune]Cause{
		'.': "", 't': CauseTimeout, '5': CauseServerError, 'u': CauseUnreachable, 'r': CauseRefused, 'a': CauseAbandoned,
	}
	for name, c := range map[string]struct {
		pods  string // the outcomes of each pod, the oldest first
		left  int    // the number of pods that have left the route
		later time.Duration
		want  string
	}{
		"all fail":                {pods: "tt tt tt", want: "timeout at 3 pods, 6 of 6"},
		"one of two hangs":        {pods: "ttttt .....", want: "timeout at 1 pods, 5 of 10"},
		"half time out":           {pods: "t.t.t.t.t.", want: "timeout at 1 pods, 5 of 10"},
		"nearly all are errors":   {pods: "5555.55555", want: "5xx at 1 pods, 9 of 10"},
		"one page is broken":      {pods: "5.5.5.5.5.5"},
		"all visitors give up":    {pods: "aaaaaa", want: "abandoned at 1 pods, 6 of 6"},
		"long polls are given up": {pods: "aa.aa.aa.aa."},
		"too few to tell":         {pods: "tttt"},
		"a few among many":        {pods: "t...t...t...t...t t ...."},
		"requests succeed again":  {pods: "tttttttttttttttttttt....."},
		"the way is open again":   {pods: "uuuuuuuuuuuu."},
		"the port is open again":  {pods: "rrrrrrrrrrrr."},
		"it has begun to answer":  {pods: "rrrrrrrrrrrr5"},
		"the port closed again":   {pods: "r.rrrrr", want: "refused at 1 pods, 5 of 6"},
		"a rollout has ended it":  {pods: "tttttttt .", left: 1},
		"there were no more hits": {pods: "tttttttt", later: outcomeAge},
	} {
		now, route := time.Unix(1e9, 0), Route{Path: "/", Backends: []Backend{{"web", 100}}}
		var o outcomes
		var pods []netip.AddrPort
		for i, results := range strings.Fields(c.pods) {
			pods = append(pods, netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i)))
			for _, result := range results {
				o.record(targetOf(api.Key{}, route, pods[i]), causes[result], now)
			}
		}

		got, ready := "", func(api.Key, string) []netip.AddrPort { return pods[c.left:] }
		for _, f := range o.failing([]Site{{Routes: []Route{route}}}, ready, now.Add(c.later)) {
			got = fmt.Sprintf("%s at %d pods, %d of %d", f.Cause, len(f.Pods), f.Failed, f.Requests)
		}
		if got != c.want || len(o.of) != len(pods)-c.left {
			t.Errorf("%s: got %q and %d histories, want %q", name, got, len(o.of), c.want)
		}
	}
}

func TestAPodThatBeginsToHangIsNoticedAfterFewRequests(t *testing.T) {
	for gap, want := range map[time.Duration]bool{time.Second: false, 10 * time.Second: true} {
		var w tally
		now := time.Unix(1e9, 0)
		for range keptOutcomes {
			w.add(outcome{at: now})
		}
		for range minFailures {
			now = now.Add(gap)
			w.add(outcome{at: now, cause: CauseAbandoned})
		}
		if w.down(now) != want {
			t.Errorf("with %s between the failures, down is %v", gap, !want)
		}
	}
}
