package mesh

import (
	"crypto/ed25519"
	"testing"
	"time"

	"starling.dev/starling/peer"
)

func TestExpiredTokenIsToldFromAUsedOne(t *testing.T) {
	d, now := newDoor(t), time.Now()
	key := d.token.Key().Public().(ed25519.PublicKey)
	stateAt := func(at time.Time) (state tokenState) {
		if err := d.Core.Query(t.Context(), func(c *peer.Core) { state = stateOfToken(c.AuthLog(), key, at) }); err != nil {
			t.Fatal(err)
		}
		return state
	}

	if stateAt(now) != tokenUnspent || stateAt(now.Add(2*time.Hour)) != tokenExpired {
		t.Error("a new token is not unspent for an hour, and then expired")
	}

	d.join(t.Context(), "m2")
	if got := stateAt(now); got != tokenUsed {
		t.Errorf("a used token has the state %d", got)
	}
}
