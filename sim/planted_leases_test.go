//go:build planted

package sim

import (
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"starling.dev/starling/peer"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// TestPlantedLeaseBugs plants each bug in the seeds of TestLeaseSeeds that have leased pods, without the usual faults.
func TestPlantedLeaseBugs(t *testing.T) {
	for _, b := range []struct {
		name  string
		plant func() hooks
	}{
		{"a thaw after another holder", oneTenure},
		{"a lease shrinks at once", shrinkAtOnce},
		{"a restarted voter forgets the time", forgetTheTime},
	} {
		t.Run(b.name, func(t *testing.T) {
			for seed := uint64(0); seed < withinSeeds; seed += 3 {
				cfg, usual := withLeases(seed)
				h := b.plant()
				likely := h.weather
				h.weather = func(w *weather) {
					*w = drawWeather(random.New(seed, "weather"), true)
					usual(w)
					w.leases.graces, w.leases.isolate = []time.Duration{time.Second}, 15*time.Second
					likely(w)
				}

				var v *Violation
				if _, err := run(cfg, h); !errors.As(err, &v) {
					continue
				}
				t.Logf("seed %d: invariant %d: %s", seed, v.Invariant, v.Message)
				if v.Invariant != 7 && v.Invariant != 14 {
					t.Error("it was caught as something else")
				}
				return
			}
			t.Error("no seed caught it")
		})
	}
}

func oneRelease(w *weather) { w.leases.old, w.leases.release = 0, 0 }

// oneTenure gives all leases the same tenure.
func oneTenure() hooks {
	slowToStop := func(w *weather) { // a holder that returns soon learns that its pod has moved
		oneRelease(w)
		w.slow = 0.5
	}
	return hooks{weather: slowToStop, early: func(_ *machine, r *peer.Ready) peer.Ready {
		for i := range r.Leases {
			r.Leases[i].Tenure = 1
		}
		return peer.Ready{}
	}}
}

// shrinkAtOnce gives the voters the shortest length in place of each step towards it.
func shrinkAtOnce() hooks {
	shrinking := func(w *weather) { w.leases.restart, w.leases.ambush, w.leases.old = 3*time.Second, 0.5, 0.3 }
	return hooks{weather: shrinking, send: func(from *machine, e wire.Envelope) []wire.Envelope {
		p, ok := e.Message.(wire.Propose)
		if g := readGrant(p.Request.Value); ok && isLease(p.Key) && g.holder == from.id && g.length < voters.LeaseLength {
			value := append([]byte{}, g.holder[:]...)
			for _, n := range []uint64{g.fence, g.renewal, uint64(voters.LengthFor(time.Second)), g.bootID} {
				value = binary.AppendUvarint(value, n)
			}
			p.Request.Value = append(value, g.tenure...)
			e.Message = p
		}
		return []wire.Envelope{e}
	}}
}

// forgetTheTime makes each peer believe that it has run since its machine's boot.
func forgetTheTime() hooks {
	return hooks{weather: oneRelease, computing: func(m *machine) func() {
		if m.core != nil {
			m.core.Boot(1) // only the first reading counts as the start, and the clock never goes back
		}
		return func() {}
	}}
}
