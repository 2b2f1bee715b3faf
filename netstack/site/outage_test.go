package site

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"starling.dev/starling/api"
)

// twoPods is a route with the pods a and b, and a clock that each request advances by a second.
type twoPods struct {
	outcomes
	now  time.Time
	pods []netip.AddrPort
}

func newTwoPods() *twoPods {
	pods := []netip.AddrPort{netip.MustParseAddrPort("[::1]:1"), netip.MustParseAddrPort("[::1]:2")}
	return &twoPods{now: time.Unix(1e9, 0), pods: pods}
}

func (*twoPods) route() Route { return Route{Path: "/", Backends: []Backend{{"web", 100}}} }

// send records requests some times over. A letter names the pod, and a capital one is answered with a 500.
func (p *twoPods) send(times int, requests string) {
	for range times {
		for _, r := range requests {
			pod, cause := p.pods[0], CauseServerError
			if r == 'b' || r == 'B' {
				pod = p.pods[1]
			}
			if r == 'a' || r == 'b' {
				cause = ""
			}
			p.now = p.now.Add(time.Second)
			p.record(targetOf(api.Key{}, p.route(), pod), cause, p.now)
		}
	}
}

func (p *twoPods) verdict() string {
	ready := func(api.Key, string) []netip.AddrPort { return p.pods }
	for _, f := range p.failing([]Site{{Routes: []Route{p.route()}}}, ready, p.now) {
		return fmt.Sprintf("%d failing, down %t", len(f.Pods), f.Down())
	}
	return "well"
}

func (p *twoPods) want(t *testing.T, when, want string) {
	t.Helper()
	if got := p.verdict(); got != want {
		t.Errorf("%s: got %q, want %q", when, got, want)
	}
}

func TestASkippedPodHidesNoOutage(t *testing.T) {
	p := newTwoPods()
	p.send(keptOutcomes, "ab")
	p.send(tripAfter, "AB")
	p.send(keptOutcomes, "B")
	p.want(t, "a is skipped, and b fails", "2 failing, down true")
}

func TestOnlyAFailureMakesARouteWorse(t *testing.T) {
	for _, failures := range []string{"AAAAA", "AAAAAAAAAAAAAAAAAA", "AAAAABBBBBBBBBBBBBBBBBBBB"} {
		p := newTwoPods()
		p.send(keptOutcomes, "ab")
		p.send(1, failures)

		first := p.verdict()
		for range outcomeAge/time.Second - 1 {
			p.now = p.now.Add(time.Second)
			if got := p.verdict(); got != first {
				t.Fatalf("%s: without a request, %q has become %q", failures, first, got)
			}
		}
		p.now = p.now.Add(time.Second)
		p.want(t, "long after "+failures, "well")
	}

	p := newTwoPods()
	p.send(keptOutcomes, "Ab")
	p.pods = p.pods[:1]
	p.want(t, "the pod that served has left", "1 failing, down false")
}

func TestARepairEndsAnOutageBeforeTheNextTrial(t *testing.T) {
	p := newTwoPods()
	p.send(keptOutcomes, "AB")
	p.send(minFailures, "b")
	p.want(t, "b serves again, and a is skipped", "well")

	p.send(1, "A")
	p.want(t, "a has failed its trial", "1 failing, down false")
	p.send(keptOutcomes, "b")
	p.want(t, "b serves on", "1 failing, down false")
}
