package sites

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/api"
)

// heldPod is a pod that answers "held" once it is released.
type heldPod struct {
	at      []netip.AddrPort
	asked   chan struct{} // receives each request
	release func()
}

// newHeldPod returns a pod that sends its header at once if a request has the parameter "type", with that content type.
func newHeldPod(t *testing.T) heldPod {
	released := make(chan struct{})
	p := heldPod{asked: make(chan struct{}), release: sync.OnceFunc(func() { close(released) })}
	p.at = podWith(t, func(w http.ResponseWriter, r *http.Request) {
		if kind := r.FormValue("type"); kind != "" {
			w.Header().Set("Content-Type", kind)
			_ = http.NewResponseController(w).Flush()
		} else {
			p.asked <- struct{}{}
		}
		<-released
		_, _ = io.WriteString(w, "held")
	})
	t.Cleanup(p.release)
	return p
}

func podWith(t *testing.T, answer http.HandlerFunc) []netip.AddrPort {
	s := httptest.NewServer(answer)
	t.Cleanup(s.Close)
	return []netip.AddrPort{netip.MustParseAddrPort(s.Listener.Addr().String())}
}

// changing is a handler with one route, whose pods change during requests.
type changing struct {
	*handler
	index atomic.Pointer[index]
}

func newChanging(at []netip.AddrPort, traits Traits) *changing {
	c := &changing{}
	current := func() Pods { return (*c.index.Load())[servicePort{}] }
	c.handler = newHandler(func(api.Key, string) []netip.AddrPort { return current().At }, slog.New(slog.DiscardHandler))
	c.traits = func(api.Key, string) Traits { return current().Traits }
	c.table.Store(newTable([]Site{named("a", nil, to("/", "web"))}))
	c.index.Store(&index{})
	c.set(at, traits)
	return c
}

func (c *changing) set(at []netip.AddrPort, traits Traits) {
	c.index.Store(new(c.index.Load().next(State{Pods: []Pods{{At: at, Traits: traits}}}, time.Now())))
	failover{&c.pods}.review()
}

// request delivers the body of a good answer, or else the status.
func (c *changing) request(method string) <-chan string {
	answer := make(chan string, 1) // the only result
	go func() {
		w := httptest.NewRecorder()
		c.ServeHTTP(w, httptest.NewRequest(method, "http://a/", nil))
		if w.Code == http.StatusOK {
			answer <- w.Body.String()
		} else {
			answer <- fmt.Sprint(w.Code)
		}
	}()
	return answer
}

func TestOnlyASafeRequestLeavesAMachineInDoubt(t *testing.T) {
	other := podWith(t, says("other"))
	doubt := func(c *changing, held heldPod) { c.set(other, Traits{Fallback: held.at}) }
	for _, tt := range []struct {
		name, method, want string
		change             func(*changing, heldPod)
	}{
		{"a safe request", http.MethodGet, "other", doubt},
		{"an unsafe request", http.MethodPost, "held", doubt},
		{"the pod is only about to stop", http.MethodGet, "held", func(c *changing, _ heldPod) { c.set(other, Traits{}) }},
		{"all pods are in doubt", http.MethodGet, "held", func(c *changing, held heldPod) {
			c.set(append(held.at, other...), Traits{Doubted: true})
		}},
		{"the only pod is replaced", http.MethodGet, "other", func(c *changing, held heldPod) {
			c.set(held.at, Traits{Doubted: true})
			c.set(nil, Traits{})
			c.set(other, Traits{})
		}},
	} {
		held := newHeldPod(t)
		c := newChanging(held.at, Traits{})
		answer := c.request(tt.method)
		<-held.asked

		tt.change(c, held)
		held.release()
		if got := <-answer; got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestWithoutAPeerLocalPodsComeLast(t *testing.T) {
	local := podWith(t, says("local"))
	for want, other := range map[string][]netip.AddrPort{"other": podWith(t, says("other")), "local": {freePort(t)}} {
		c := newChanging(append(other, local...), Traits{Local: local})
		c.index.Store(new(c.index.Load().orphaned()))
		for range 20 {
			if got := <-c.request(http.MethodPost); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	}
}

func TestWithoutAPeerTheNearestOtherPodsComeFirst(t *testing.T) {
	local, far := podWith(t, says("local")), podWith(t, says("far"))
	for want, near := range map[string][]netip.AddrPort{"near": podWith(t, says("near")), "far": nil} {
		c := newChanging(append(near, local[0], far[0]), Traits{Local: local, Far: map[netip.AddrPort]bool{far[0]: true}})
		c.index.Store(new(c.index.Load().orphaned()))
		for range 20 {
			if got := <-c.request(http.MethodPost); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	}
}

func TestLocalPodsComeLastUntilAPeerHasCaughtUp(t *testing.T) {
	local, other := netip.MustParseAddrPort("[::1]:1"), netip.MustParseAddrPort("[::1]:2")
	pods := Pods{At: []netip.AddrPort{local, other}, Traits: Traits{Local: []netip.AddrPort{local}}}

	var known index
	for _, stale := range []bool{true, false} {
		known = known.next(State{Pods: []Pods{pods}, Stale: stale}, time.Time{})
		if last := known[servicePort{}].Traits.Far; last[local] != stale || last[other] {
			t.Errorf("stale: %t; the last pods are %v", stale, last)
		}
	}
}
