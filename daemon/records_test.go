package daemon

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestSitesShareARoundOfTheVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rounds atomic.Int32
		answered := make(chan struct{})
		confirm := shareRounds(func(ctx context.Context) error {
			rounds.Add(1)
			<-answered
			return ctx.Err()
		})

		first, cancel := context.WithCancel(t.Context())
		cancel()
		if err := confirm(first); !errors.Is(err, context.Canceled) {
			t.Errorf("a caller that gives up gets %v", err)
		}
		for range 50 {
			go func() {
				if err := confirm(t.Context()); err != nil {
					t.Errorf("a caller that has joined gets %v", err)
				}
			}()
		}
		synctest.Wait()
		close(answered)
		synctest.Wait()

		if err := confirm(t.Context()); err != nil || rounds.Load() != 2 {
			t.Errorf("%d rounds (%v), want one for those at once, and one for the later caller", rounds.Load(), err)
		}
	})
}
