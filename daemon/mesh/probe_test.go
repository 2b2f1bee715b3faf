package mesh

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/internal/syncs"
)

func TestProbesWaitForFarMachinesOnly(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		probe           func(prober, context.Context) error
		roundTrip, ping time.Duration
		answers         bool
		packets         int
	}{
		"a carried neighbour needs no packet":   {prober.neighbour, 400 * ms, 450 * ms, true, 0},
		"a near neighbour fails soon":           {prober.neighbour, ms, 800 * ms, false, 1},
		"a claimed distance has a limit":        {prober.neighbour, time.Hour, 1600 * ms, false, 1},
		"a far stranger has time for a carrier": {prober.stranger, 400 * ms, 3400 * ms, true, 1},
		"a near stranger fails soon":            {prober.stranger, ms, 300 * ms, false, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			packets := 0
			p := prober{roundTrip: tt.roundTrip}
			p.packet = func(ctx context.Context) error {
				packets++
				syncs.After(ctx, 500*ms)
				return errors.New("the packet is lost")
			}
			p.ping = func(ctx context.Context) error {
				syncs.After(ctx, tt.ping)
				return ctx.Err()
			}

			if err := tt.probe(p, t.Context()); (err == nil) != tt.answers || packets != tt.packets {
				t.Errorf("%s: %v after %d packets", name, err, packets)
			}
		})
	}
}
