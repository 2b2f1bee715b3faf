package sites

import (
	"net/http"
	"net/netip"
	"testing"
)

// newPlaces returns a bench whose last pod is far.
func newPlaces(t *testing.T, pods int) *bench {
	traits := Traits{Far: map[netip.AddrPort]bool{}}
	b := newBench(t, pods, traits)
	traits.Far[b.at[pods-1]] = true
	return b
}

func TestNearPodsShareAllRequests(t *testing.T) {
	b := newPlaces(t, 3)
	if failed := b.load(http.MethodGet, 1); failed > 0 || b.asked[0].Load() == 0 || b.asked[1].Load() == 0 || b.asked[2].Load() > 0 {
		t.Errorf("%d failed; the near pods got %d and %d, the far one %d", failed, b.asked[0].Load(), b.asked[1].Load(), b.asked[2].Load())
	}
}

func TestARetryGoesToAFarPod(t *testing.T) {
	b := newPlaces(t, 6) // more near pods than a request has attempts
	for i := range 5 {
		b.at[i] = freePort(t)
	}
	if failed := b.load(http.MethodPost, 1); failed > 0 {
		t.Errorf("%d requests failed", failed)
	}
}

func TestAFailingNearPodLosesItsPreferenceUntilItRecovers(t *testing.T) {
	b := newPlaces(t, 2)
	b.broken[0].Store(true)
	if failed := b.load(http.MethodGet, 12); failed != tripAfter {
		t.Errorf("%d requests failed, want %d", failed, tripAfter)
	}

	b.broken[0].Store(false)
	b.clock = b.clock.Add(longestPause)
	b.asked[1].Store(0)
	if failed := b.load(http.MethodGet, 1); failed > 0 || b.asked[1].Load() > 0 {
		t.Errorf("after its recovery, %d failed, and the far pod got %d", failed, b.asked[1].Load())
	}
}

func TestFailingNearPodsThatCannotBeSkippedAreNotPreferred(t *testing.T) {
	b := newPlaces(t, 3)
	b.broken[0].Store(true)
	b.broken[1].Store(true)
	if b.load(http.MethodGet, 3); b.asked[2].Load() < 100 {
		t.Errorf("the healthy pod got %d of 300 requests, want about half", b.asked[2].Load())
	}
}

func TestPodsInDoubtGetOnlyWhatOthersHaveFailed(t *testing.T) {
	traits := Traits{Fallback: make([]netip.AddrPort, 1)}
	b := newBench(t, 2, traits)
	traits.Fallback[0], b.at = b.at[1], b.at[:1]
	if failed := b.load(http.MethodPost, 1); failed > 0 || b.asked[1].Load() > 0 {
		t.Errorf("%d failed, and the pod in doubt got %d", failed, b.asked[1].Load())
	}

	b.at[0] = freePort(t)
	if failed := b.load(http.MethodPost, 1); failed > 0 {
		t.Errorf("%d failed after the other pod had stopped", failed)
	}
}

func TestARequestTriesOnePodInDoubtUnlessItKeepsFailing(t *testing.T) {
	traits := Traits{Fallback: make([]netip.AddrPort, 2)}
	b := newBench(t, 3, traits)
	copy(traits.Fallback, b.at[1:])
	b.at = b.at[:1]
	v := visit{site: b.sites[0].Key, route: &b.sites[0].Routes[0]}
	if to, ok := b.pick(v, []netip.AddrPort{b.at[0], traits.Fallback[0]}); ok {
		t.Errorf("after one pod in doubt, it tries %s", to.pod)
	}

	for range tripAfter {
		for _, at := range traits.Fallback {
			b.breakers.record(v.key(), at, CauseUnreachable, b.clock)
		}
	}
	b.breakers.prune(b.sites, b.withFallback)
	if to, ok := b.pick(v, b.at); ok {
		t.Errorf("it tries %s, which keeps failing", to.pod)
	}

	b.clock = b.clock.Add(firstPause)
	if _, ok := b.pick(v, b.at); !ok {
		t.Error("no pod in doubt gets a retest")
	}
}
