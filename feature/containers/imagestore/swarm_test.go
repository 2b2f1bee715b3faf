package imagestore

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// The first answer through a carrier takes seconds. Without it, a pod would start from an outdated image.
func TestAQuestionWaitsLongerForAnotherPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, slow := range []Member{{Host: "far", Far: true}, {Host: "unmeasured"}, {Host: "near", Near: true}} {
			w := &swarm{late: map[Member]bool{}}
			answers := ask(t.Context(), w, []Member{slow}, false, func(ctx context.Context, m Member) (string, error) {
				select {
				case <-time.After(3 * time.Second):
					return m.Host, nil
				case <-ctx.Done():
					return "", ctx.Err()
				}
			})
			if heard := slices.Contains(answers, slow.Host); heard == slow.Near {
				t.Errorf("the slow answer of the %s member counts: %v", slow.Host, heard)
			}
		}
	})
}
