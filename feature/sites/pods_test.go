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
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/api"
)

// bench is a handler with one route to some pods, and a clock that the test sets.
type bench struct {
	*handler
	sites  []Site
	at     []netip.AddrPort
	broken []atomic.Bool
	asked  []atomic.Int64
	clock  time.Time
}

func newBench(t *testing.T, pods int, traits Traits) *bench {
	b := &bench{
		sites: []Site{named("a", nil, to("/", "web"))}, clock: time.Unix(1e9, 0),
		broken: make([]atomic.Bool, pods), asked: make([]atomic.Int64, pods),
	}
	for i := range pods {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			b.asked[i].Add(1)
			if b.broken[i].Load() {
				w.WriteHeader(http.StatusInternalServerError)
			}
			fmt.Fprint(w, i)
		}))
		t.Cleanup(s.Close)
		b.at = append(b.at, netip.MustParseAddrPort(s.Listener.Addr().String()))
	}

	b.handler = newHandler(func(api.Key, string) []netip.AddrPort { return b.at }, slog.New(slog.DiscardHandler))
	b.traits, b.now = func(api.Key, string) Traits { return traits }, func() time.Time { return b.clock }
	b.table.Store(newTable(b.sites))
	return b
}

// load sends 100 requests for each second of the clock, and returns how many failed.
func (b *bench) load(method string, seconds int) (failed int) {
	for range 100 * seconds {
		b.clock = b.clock.Add(10 * time.Millisecond)
		w := httptest.NewRecorder()
		b.ServeHTTP(w, httptest.NewRequest(method, "http://a/", nil))
		if w.Code != http.StatusOK {
			failed++
		}
	}
	return failed
}

func TestFailingPodIsSkippedUntilItRecovers(t *testing.T) {
	for method, most := range map[string]int{http.MethodGet: 0, http.MethodPost: 1} {
		b := newBench(t, 3, Traits{})
		b.broken[0].Store(true)
		if failed := b.load(method, 1); failed != tripAfter {
			t.Errorf("%s: %d requests failed in the first second, want %d", method, failed, tripAfter)
		}
		if failed, asked := b.load(method, 12), b.asked[0].Load(); failed != most || asked != tripAfter+1 {
			t.Errorf("%s: then %d failed, want %d; the pod got %d in all, want one retest", method, failed, most, asked)
		}

		b.broken[0].Store(false)
		b.clock = b.clock.Add(2 * firstPause)
		if failed, asked := b.load(method, 2), b.asked[0].Load(); failed > 0 || asked < 30 {
			t.Errorf("%s: after its recovery, %d failed, and the pod got %d", method, failed, asked)
		}
	}
}

func TestAtMostHalfOfThePodsAreSkipped(t *testing.T) {
	for _, c := range []struct{ pods, alone, want int }{{1, 0, 0}, {2, 0, 1}, {3, 0, 1}, {4, 0, 2}, {4, 2, 1}} {
		traits := Traits{Cohorts: map[netip.AddrPort]string{}}
		b := newBench(t, c.pods, traits)
		for i := range c.pods {
			b.broken[i].Store(true)
			if i < c.alone {
				traits.Cohorts[b.at[i]] = fmt.Sprint(i)
			}
		}
		b.load(http.MethodGet, 2)

		skipped := c.pods
		for i := range c.pods {
			b.asked[i].Store(0)
		}
		b.load(http.MethodGet, 1)
		for i := range c.pods {
			if b.asked[i].Load() > 0 {
				skipped--
			}
		}
		if skipped != c.want {
			t.Errorf("%+v: %d pods are skipped", c, skipped)
		}
	}
}

func TestRestartedPodIsNoLongerSkipped(t *testing.T) {
	b := newBench(t, 2, Traits{})
	b.broken[0].Store(true)
	b.load(http.MethodGet, 1)

	b.breakers.prune(b.sites, func(api.Key, string) []netip.AddrPort { return b.at[1:] })
	b.broken[0].Store(false)
	if b.load(http.MethodGet, 1); b.asked[0].Load() == tripAfter {
		t.Error("the pod gets no requests")
	}
}

func TestFiguresCountAttemptsForPodsAndRequestsForRoutes(t *testing.T) {
	b := newBench(t, 2, Traits{})
	b.at[0] = freePort(t)
	b.load(http.MethodPost, 1)

	var got []string
	for _, s := range b.outcomes.samples(b.sites, b.endpoints) {
		got = append(got, fmt.Sprintf("%q %d: %d of %d", s.Service, slices.Index(b.at, s.Pod), s.Failed, s.Requests))
	}
	if want := []string{`"" -1: 0 of 100`, `"web" 0: 5 of 5`, `"web" 1: 0 of 100`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAffinityKeepsAClientAtOnePod(t *testing.T) {
	b := newBench(t, 3, Traits{Affinity: true})
	podsOfClients := func() (pods []string) {
		for i := range 60 {
			r, w := httptest.NewRequest(http.MethodGet, "http://a/", nil), httptest.NewRecorder()
			r.RemoteAddr = fmt.Sprintf("192.0.2.%d:%d", i, 1000+b.requests.Load())
			b.ServeHTTP(w, r)
			pods = append(pods, w.Body.String())
		}
		return pods
	}

	before := podsOfClients()
	if again := podsOfClients(); !slices.Equal(before, again) || len(slices.Compact(slices.Sorted(slices.Values(before)))) != 3 {
		t.Fatalf("the clients got the pods %v, and then %v", before, again)
	}

	b.at = b.at[:2]
	for i, pod := range podsOfClients() {
		if before[i] != "2" && pod != before[i] {
			t.Errorf("client %d moved from pod %s to %s, because another has left", i, before[i], pod)
		}
	}
}

func TestVisitorCannotClaimAnotherAddress(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", func(rw http.ResponseWriter, r *http.Request) { fmt.Fprint(rw, r.Header) })
	w.serve(named("a", nil, to("/", "web")))

	r, _ := http.NewRequest(http.MethodGet, "http://a/", nil)
	for _, name := range []string{"X-Real-IP", "X-Forwarded-For", "X_Forwarded_For", "X-Forwarded-Prefix", "Forwarded"} {
		r.Header.Set(name, "192.0.2.1")
	}
	r.Header.Set("Connection", "X-Real-IP")
	answer, err := w.client(nil).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if seen, _ := io.ReadAll(answer.Body); strings.Contains(string(seen), "192.0.2.1") || !strings.Contains(string(seen), "X-Real-Ip:[127.") {
		t.Errorf("the pod saw %s", seen)
	}
}

func TestPodThatHangsHasLoadAndFailures(t *testing.T) {
	b := newBench(t, 1, Traits{})
	arrived := make(chan struct{})
	hangs := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-r.Context().Done()
	}))
	defer hangs.Close()
	b.at[0] = netip.MustParseAddrPort(hangs.Listener.Addr().String())
	var waited atomic.Int64
	b.now = func() time.Time { return b.clock.Add(time.Duration(waited.Load())) }

	ctx, leave := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		b.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "http://a/", nil))
	}()
	<-arrived
	if got := b.outcomes.samples(b.sites, b.endpoints); len(got) != 1 || got[0].Started != 1 || got[0].Requests != 0 {
		t.Errorf("while the visitor waits: %v", got)
	}

	waited.Store(int64(shortestWait))
	leave()
	<-done
	if got := b.outcomes.samples(b.sites, b.endpoints); len(got) != 2 || got[1].Started != 1 || got[1].Failed != 1 || len(b.breakers.of) > 0 {
		t.Errorf("after it has left: %v, and the breakers are %v", got, b.breakers.of)
	}
}

func TestUnreachableCanaryIsSkippedAndNotBlamed(t *testing.T) {
	traits := Traits{Cohorts: map[netip.AddrPort]string{}}
	b := newBench(t, 3, traits)
	v := visit{site: b.sites[0].Key, route: &b.sites[0].Routes[0]}
	for i, at := range b.at {
		traits.Cohorts[at] = fmt.Sprint(i)
		for range tripAfter {
			b.conclude(v, at, CauseUnreachable, b.clock, b.clock)
		}
	}

	if got := b.breakers.skipped(v.key(), b.at, traits, b.now); !slices.Equal(got, b.at[:1]) {
		t.Errorf("of %v, %v are skipped", b.at, got)
	}
	if got := b.outcomes.historyLocked(targetOf(v.site, *v.route, b.at[0])).counts; got.Requests > 0 {
		t.Errorf("the pod's counts: %v", got)
	}
}

func TestPodOfTwoServicesIsCountedOnce(t *testing.T) {
	b := newBench(t, 1, Traits{})
	b.load(http.MethodGet, 1)
	route := &b.sites[0].Routes[0]
	route.Backends = append(route.Backends, Backend{Service: "all", Weight: 1})
	if got := b.outcomes.samples(b.sites, b.endpoints); len(got) != 2 {
		t.Errorf("got %v", got)
	}
}
