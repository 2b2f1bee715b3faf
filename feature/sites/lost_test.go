package sites

import (
	"net"
	"net/http"
	"net/netip"
	"os"
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var (
	quick   = Traits{FailsOverSoon: true}
	inDoubt = Traits{FailsOverSoon: true, Doubted: true}
)

// Each dial takes until its timeout, and the request has no retries.
func TestARequestWaitsForAQuickFailover(t *testing.T) {
	const doubtAfter, never = 2500 * time.Millisecond, time.Hour
	for _, tt := range []struct {
		name            string
		soon            bool
		failure         error
		doubt, replaced time.Duration // after the request began
		want            bool
		latest          time.Duration // the end of the request
	}{
		{"a short grace", true, os.ErrDeadlineExceeded, doubtAfter, 13 * time.Second, true, 13 * time.Second},
		{"no route", true, syscall.EHOSTUNREACH, doubtAfter, 13 * time.Second, true, 13 * time.Second},
		{"a long grace", false, os.ErrDeadlineExceeded, doubtAfter, 13 * time.Second, false, dialTimeout},
		{"no replacement", true, os.ErrDeadlineExceeded, doubtAfter, never, false, dialTimeout + holdTime},
		{"a firewall", true, os.ErrDeadlineExceeded, never, never, false, 7 * time.Second},
		{"a closed port", true, syscall.ECONNREFUSED, never, never, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			replacement := []netip.AddrPort{netip.MustParseAddrPort("[::1]:2")}
			c, began := newChanging(nowhere, Traits{FailsOverSoon: tt.soon}), time.Now()
			defer time.AfterFunc(tt.doubt, func() { c.set(nowhere, Traits{FailsOverSoon: tt.soon, Doubted: true}) }).Stop()
			defer time.AfterFunc(tt.replaced, func() { c.set(replacement, Traits{}) }).Stop()
			route := to("/", "web")
			route.Retries = 0
			s := newSearch(&c.pods, visit{route: &route})
			defer s.end()

			to, err := s.next(t.Context())
			for ; err == nil && to.pod != replacement[0]; to, err = s.next(t.Context()) {
				if tt.failure == os.ErrDeadlineExceeded {
					<-time.After(dialTimeout)
				}
				s.excuse(to, &net.OpError{Op: "dial", Err: tt.failure})
			}
			if took := time.Since(began); (err == nil) != tt.want || took > tt.latest {
				t.Errorf("%s: got %v after %s, want the new pod: %t, within %s", tt.name, err, took, tt.want, tt.latest)
			}
		})
	}
}

// deafPod returns an address at which a dial gets no answer, since the queue of its listener is full.
func deafPod(t *testing.T) []netip.AddrPort {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	if err := control(l.(syscall.Conn), func(fd int) error { return syscall.Listen(fd, 0) }); err != nil {
		t.Fatal(err)
	}

	at := l.Addr().(*net.TCPAddr).AddrPort()
	dialFrom(t, "127.0.0.1", at, "")
	return []netip.AddrPort{at}
}

func TestAnUnsafeRequestLeavesALostMachineWhileItDials(t *testing.T) {
	lost := deafPod(t)
	c := newChanging(lost, Traits{Sleeps: true})
	route := to("/", "web")
	route.Timeout = time.Hour // and so that of the dial
	c.table.Store(newTable([]Site{named("a", nil, route)}))
	answer := c.request(http.MethodPost)
	for len(c.attempts.counts()) == 0 {
		runtime.Gosched()
	}

	c.set(podWith(t, says("new")), Traits{Fallback: lost})
	select {
	case got := <-answer:
		if got != "new" {
			t.Errorf("got %q, want the answer of the new pod", got)
		}
	case <-time.After(time.Minute):
		t.Error("the request still dials the lost pod")
	}
}

func TestOnlyASafeRequestOutlastsItsTimeoutAtALostPod(t *testing.T) {
	for method, want := range map[string]string{http.MethodGet: "new", http.MethodPost: "504"} {
		lost := newHeldPod(t)
		c := newChanging(lost.at, quick)
		route := to("/", "web")
		route.Timeout = 300 * time.Millisecond
		c.table.Store(newTable([]Site{named("a", nil, route)}))
		c.set(lost.at, inDoubt)
		answer := c.request(method)
		<-lost.asked
		awaitHeld(c, answer)

		c.set(podWith(t, says("new")), quick)
		if got := <-answer; got != want {
			t.Errorf("%s: got %q, want %q", method, got, want)
		}
	}
}
