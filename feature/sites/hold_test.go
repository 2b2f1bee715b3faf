package sites

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
)

var (
	nowhere    = []netip.AddrPort{netip.MustParseAddrPort("[::1]:1")}
	restarting = Traits{Restarting: true}
)

// awaitHeld returns when a request waits, or has its result.
func awaitHeld[T any](c *changing, result <-chan T) {
	for len(result) == 0 && c.held.len() == 0 {
		runtime.Gosched()
	}
}

func TestOnlyAFailoverOrAPlannedRestartBeginsAHold(t *testing.T) {
	for _, tt := range []struct {
		name   string
		before Traits   // with a pod
		after  []Traits // without one
		waits  bool
	}{
		{"a failover", Traits{Doubted: true}, []Traits{{}, {}}, true},
		{"a restart", Traits{}, []Traits{restarting}, true},
		{"a restart whose probe has yet to pass", Traits{}, []Traits{restarting, {}}, true},
		{"a crash", Traits{}, []Traits{{}}, false},
		{"the restart after a crash", Traits{}, []Traits{{}, restarting}, false},
		{"a stop", Traits{}, []Traits{{Stopped: true}}, false},
		{"a stop during a restart", Traits{}, []Traits{restarting, {Stopped: true}}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newChanging(nowhere, tt.before)
			for _, traits := range tt.after {
				c.set(nil, traits)
			}

			answer := c.request(http.MethodPost)
			synctest.Wait()
			if waits := len(answer) == 0; waits != tt.waits {
				t.Errorf("%s: the request waits: %t, want %t", tt.name, waits, tt.waits)
			}
			if got := <-answer; got != "503" {
				t.Errorf("%s: without a new pod, got %q, want 503", tt.name, got)
			}
		})
	}
}

func TestAHoldIsBoundedInNumberAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChanging(nowhere, Traits{})
		c.set(nil, restarting)
		const ofOneSite = maxHeld / 2
		for range ofOneSite {
			c.request(http.MethodGet)
		}
		synctest.Wait()

		oneMore := c.request(http.MethodGet)
		synctest.Wait()
		if len(oneMore) == 0 || c.held.len() != ofOneSite {
			t.Errorf("%d requests wait, want %d, and an answer for the next", c.held.len(), ofOneSite)
		}

		<-time.After(holdTime)
		c.set(nil, restarting)
		late := c.request(http.MethodGet)
		synctest.Wait()
		if len(late) == 0 || c.held.len() != 0 {
			t.Errorf("after the hold, %d requests wait, want none", c.held.len())
		}
	})
}

func TestAStopEndsTheWaitOfRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChanging(nowhere, Traits{})
		c.set(nil, restarting)
		answer := c.request(http.MethodGet)
		synctest.Wait()

		c.set(nil, Traits{Stopped: true})
		synctest.Wait()
		if len(answer) == 0 {
			t.Error("the request still waits")
		}
	})
}

// The pod has no probe, so it is ready before it listens. The route has no retries.
func TestAHeldUploadArrivesWholeAndCountsOnce(t *testing.T) {
	at := []netip.AddrPort{freePort(t)}
	c := newChanging(at, Traits{})
	route := to("/", "web")
	route.Retries = 0
	c.table.Store(newTable([]Site{named("a", nil, route)}))
	c.set(nil, restarting)
	c.set(at, Traits{})
	front := httptest.NewServer(c)
	defer front.Close()

	answer := make(chan string, 1) // the only result
	go func() {
		got, err := http.Post(front.URL, "text/plain", strings.NewReader("the upload"))
		if err != nil {
			answer <- err.Error()
			return
		}
		defer got.Body.Close()
		text, _ := io.ReadAll(got.Body) // a part of it fails the test
		answer <- string(text)
	}()
	awaitHeld(c, answer)

	listener, err := net.Listen("tcp", at[0].String())
	if err != nil {
		t.Fatal(err)
	}
	pod := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })}
	go pod.Serve(listener)
	defer pod.Close()

	if got := <-answer; got != "the upload" {
		t.Fatalf("got %q, want the upload", got)
	}
	for _, s := range c.outcomes.samples([]Site{named("a", nil, route)}, c.endpoints) {
		if n := s.Counts; n.Requests != 1 || n.Failed != 0 || n.Started > 1 {
			t.Errorf("at %v, %d requests have started, %d ended and %d failed, want one success", s.Pod, n.Started, n.Requests, n.Failed)
		}
	}
}

func TestARequestWaitsIfThePodStopsBeforeTheSiteKnows(t *testing.T) {
	c := newChanging([]netip.AddrPort{freePort(t)}, restarting)
	answer := c.request(http.MethodPost)
	awaitHeld(c, answer)

	c.set(nil, restarting)
	c.set(podWith(t, says("new")), Traits{})
	if got := <-answer; got != "new" {
		t.Errorf("got %q, want the answer of the new pod", got)
	}
}

func TestARefusalBeforeARestartIsExcusedForALimitedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, refusal := newChanging(nowhere, restarting), &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		s := newSearch(&c.pods, visit{route: new(to("/", "web"))})
		defer s.end()
		isExcused := func() bool {
			to, err := s.next(t.Context())
			return err == nil && s.excuse(to, refusal)
		}

		for attempt := range 10 {
			if !isExcused() {
				t.Fatalf("the request gives up at attempt %d, although its pod may only be slow to exit", attempt)
			}
		}
		<-time.After(holdTime)
		if isExcused() {
			t.Error("the request waits beyond the limit")
		}
	})
}

func TestAHeldCallerGetsItsPermissionForTheNewPod(t *testing.T) {
	for want, isPermitted := range map[string]bool{"new": true, "403": false} {
		c, next := newChanging(nowhere, Traits{}), podWith(t, says("new"))
		s := named("a", nil, to("/", "web"))
		s.Internal = true
		c.table.Store(newTable([]Site{s}))
		caller := Caller{Key: api.Key{Namespace: s.Namespace}, Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}, Guarded: true}
		c.callers.Store(newCallers([]Caller{caller}))
		c.set(nil, restarting)
		answer := c.request(http.MethodGet)
		awaitHeld(c, answer)

		if isPermitted {
			caller.Permitted = next
		}
		c.callers.Store(newCallers([]Caller{caller}))
		c.set(next, Traits{})
		if got := <-answer; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAConnectionThatIsPassedThroughWaitsToo(t *testing.T) {
	c := newChanging(nowhere, Traits{})
	c.set(nil, restarting)
	failure := make(chan error, 1) // the only result
	go func() {
		pod, err := c.connect(t.Context(), visit{route: new(to("/", "web"))})
		if err == nil {
			pod.Close()
		}
		failure <- err
	}()
	awaitHeld(c, failure)

	c.set(podWith(t, says("new")), Traits{})
	if err := <-failure; err != nil {
		t.Errorf("got %v, want a connection to the new pod", err)
	}
}
