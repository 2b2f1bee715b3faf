package sources

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
)

func TestALongReadLetsTheCoreTakeTurns(t *testing.T) {
	for name, c := range map[string]struct {
		steps    int
		slow     time.Duration // the time of the first step
		replaced bool          // the core, after the first slice
		want     []int         // the steps of each slice
	}{
		"empty":          {want: []int{0}},
		"short and slow": {steps: 512, slow: time.Second, want: []int{512}},
		"long":           {steps: 1100, want: []int{512, 512, 76}},
		"long and slow":  {steps: 600, slow: time.Second, want: []int{1, 512, 87}},
		"another core":   {steps: 600, replaced: true, want: []int{512, 512, 88}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []int
			core := &peer.Core{}
			read := Read(func(_ context.Context, do func(*peer.Core) *api.Error) error {
				if c.replaced && len(got) == 1 {
					core = &peer.Core{}
				}
				got = append(got, 0)
				_ = do(core)
				return nil
			})

			err := read.InSlices(t.Context(), LongRead{
				Begin: func(*peer.Core) int { return c.steps },
				Step: func(_ *peer.Core, i int) {
					got[len(got)-1]++
					if i == 0 {
						syncs.After(t.Context(), c.slow)
					}
				},
			})
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("%s: the slices have %v steps, want %v: %v", name, got, c.want, err)
			}
		})
	}
}
