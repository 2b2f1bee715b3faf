package sites

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site/routing"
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
			for range tripAfter {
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
			for _, f := range h.outcomes.rows(sites, h.endpoints, time.Now()) {
				if f.Result.IsFailure() {
					got = Cause(f.Result)
				}
			}
			if got != c.want {
				t.Errorf("the cause is %q, want %q", got, c.want)
			}
		})
	}
}

func TestPatternHidesTokensInLowerCase(t *testing.T) {
	for path, want := range map[string]string{"/reset/jane.doe/abc": "GET /reset/*/*", "/d/kqzvtxwp7mnbrdha/view": "GET /d/*/view"} {
		if got := patternOf(httptest.NewRequest(http.MethodGet, path, nil)); got != want {
			t.Errorf("%s: got %q", path, got)
		}
	}
}

func TestTableCountsAnswersAndOutlastsAScanner(t *testing.T) {
	w := &world{t: t, pods: map[string][]netip.AddrPort{}}
	w.pod("web", func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.Header.Get("Status"))
		w.Header().Set("Location", "/loop")
		w.WriteHeader(status)
	})
	sites := []Site{named("a", []string{"a"}, to("/", "web"), with("/small", routing.Options{MaxBody: 1}),
		with("/lan", routing.Options{Allow: routing.Ranges{netip.MustParsePrefix("10.0.0.0/8")}}),
		with("/login", routing.Options{Forward: &routing.Forward{}}))}
	h := newHandler(func(k api.Key, _ string) []netip.AddrPort { return w.pods[k.Name] }, slog.New(slog.DiscardHandler))
	h.table.Store(newTable(sites))
	get := func(times int, url string, status int) {
		for range times {
			r := httptest.NewRequest(http.MethodGet, "http://"+url, strings.NewReader("body"))
			r.Header.Set("Status", strconv.Itoa(status))
			h.ServeHTTP(httptest.NewRecorder(), r)
		}
	}
	want := func(later time.Duration, want ...string) {
		t.Helper()
		var got []string
		for _, o := range h.outcomes.rows(sites, h.endpoints, time.Now().Add(later)) {
			got = append(got, fmt.Sprintf("%s %s: %d %d %d %t", o.Result, o.Request, o.Count, o.Streak, o.Relapses, o.AlsoServed))
		}
		if !slices.Equal(got, want) {
			t.Errorf("after %s:\ngot  %q\nwant %q", later, got, want)
		}
	}

	get(1, "a/cart", 500)
	get(periodRequests, "a/cart", 200)
	get(2, "a/cart", 500)
	get(1, "a/loop", 302)
	for _, url := range []string{"b/", "a/api/7/Zx81k.png", "a/small", "a/lan", "a/login"} {
		get(minRepeats, url, 501)
	}
	for i := range 4 * keptRows {
		get(1, fmt.Sprintf("a/%c%d", 'a'+i/10, i%10), 404)
	}

	want(0, "unknownHost b: 3 3 0 false", "served : 20 0 0 false", "5xx GET /cart: 3 2 1 true", "loop GET /loop: 1 1 0 false",
		"4xx GET /api/*/*.png: 3 3 0 false", "tooLarge : 3 3 0 false", "forbidden : 3 3 0 false", "denied : 3 3 0 false")
	if kept := len(h.outcomes.of[targetOf(sites[0].Key, sites[0].Routes[0], w.pods["web"][0])].others); kept > keptRows {
		t.Errorf("the pod has %d rows", kept)
	}
	want(outcomeAge, "served : 0 0 0 false")

	get(1, "a/cart", 500)
	delete(w.pods, "web")
	want(0)
}

func TestCountsCoverTwoPeriods(t *testing.T) {
	h, now := history{urls: new(servedURLs)}, time.Unix(1e9, 0)
	h.add(rowKey{result: traffic.Refused}, 0, netip.Addr{}, now)
	h.add(rowKey{result: traffic.Timeout}, 0, netip.Addr{}, now)
	for _, want := range []int{1, 0} {
		for range periodRequests {
			h.addSuccess(0, now)
		}
		now = now.Add(periodTime)
		h.expire(now)

		if got := h.appendRows(nil, target{}); len(got) != 2 || got[0].Count != periodRequests || got[1].Count != want {
			t.Errorf("got %+v, want %d timeouts and no refusal", got, want)
		}
	}
}
