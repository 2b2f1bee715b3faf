package sim

import (
	"testing"

	"starling.dev/starling/peer"
)

// The number of cached objects has no effect: with only one, every seed gives the same trace.
func TestObjectsAtRest(t *testing.T) {
	few := hooks{config: func(_ *machine, cfg *peer.Config, _ *peer.Recovery) { cfg.Warm = 1 }}
	for seed := uint64(1); seed <= sampled(6); seed++ {
		want, err := Run(short(seed))
		report(t, err)
		got, err := run(short(seed), few)
		report(t, err)
		if got.TraceHash != want.TraceHash {
			t.Errorf("seed %d: trace %s, and with one cached object %s", seed, want.TraceHash, got.TraceHash)
		}
	}
}
