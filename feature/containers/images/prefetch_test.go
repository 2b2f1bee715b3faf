package images

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/kinds/host"
)

// refusingImages counts the pulls, and fails each.
type refusingImages struct {
	host.Images
	pulls int
}

func (r *refusingImages) Ensure(context.Context, string) (string, error) {
	r.pulls++
	return "", errors.New("refused")
}

func TestAMoveThatLacksItsImageSparesTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p prefetcher
		images := &refusingImages{}
		pullsWithin := func(d time.Duration) int {
			images.pulls = 0
			for range d / (15 * time.Second) {
				if p.pull(t.Context(), images, "registry.example/db:1") == nil {
					t.Fatal("the failure is lost")
				}
				<-time.After(15 * time.Second)
			}
			return images.pulls
		}

		pullsWithin(time.Hour)
		if n := pullsWithin(time.Hour); n != 6 {
			t.Errorf("%d pulls in the second hour, want 6", n)
		}

		p.forget(func(string) bool { return true })
		if n := pullsWithin(15 * time.Second); n != 1 {
			t.Errorf("%d pulls after a new login, want 1", n)
		}
	})
}
