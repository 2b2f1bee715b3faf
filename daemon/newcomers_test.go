package daemon

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/identity"
)

func TestOneAddressTakesOneCallSlot(t *testing.T) {
	calls := newNewcomers(nil).calls
	for i := range 2 * maxCalls {
		if err := calls.check("front:7947"); err != nil || calls.add("front:7947", ed25519.PublicKey{byte(i)}) != nil {
			t.Fatalf("invitation %d: %v", i, err)
		}
	}
	for i := 1; i < maxCalls; i++ {
		_ = calls.add(fmt.Sprint("m", i, ":7947"), nil)
	}
	if calls.check("another:7947") == nil || calls.check("front:7947") != nil {
		t.Error("with all slots taken, not just a new address is refused")
	}
}

func TestCallsEndWithTheLastReason(t *testing.T) {
	for name, c := range map[string]struct {
		tokens         []tokenState // the oldest first
		answers, going bool
		calls          int
	}{
		"the machine is admitted":    {tokens: []tokenState{tokenUnspent, tokenUnspent}, answers: true, calls: 1},
		"it has joined by itself":    {tokens: []tokenState{tokenUnspent, tokenUsed}},
		"all tokens have expired":    {tokens: []tokenState{tokenExpired, tokenExpired}},
		"an older token lasts":       {tokens: []tokenState{tokenUnspent, tokenExpired}, going: true, calls: 1},
		"it was invited once more":   {tokens: []tokenState{tokenUsed, tokenUnspent}, going: true, calls: 1},
		"two tokens, and one caller": {tokens: []tokenState{tokenUnspent, tokenUnspent}, going: true, calls: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls, made := newNewcomers(nil).calls, 0
			calls.stateOf = func(_ context.Context, token ed25519.PublicKey) tokenState { return tokenState(token[0]) }
			calls.callOnce = func(context.Context, string) bool { made++; return c.answers }
			for _, state := range c.tokens {
				_ = calls.add("front:7947", ed25519.PublicKey{byte(state)})
			}

			go calls.run(t.Context())
			synctest.Wait()
			if going := len(calls.orders) > 0; going != c.going || made != c.calls {
				t.Errorf("%s: %d calls, and they go on: %v", name, made, going)
			}
		})
	}
}

func TestExpiredTokenIsToldFromAUsedOne(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("joining needs root")
	}
	front, now := newFounder(t), time.Now()
	invitation := identity.Invitation{Sponsor: front.id(), Addresses: []string{front.listen(t)}, Now: now, Life: time.Hour}
	token, _, err := front.log.Invite(front.key, invitation, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	key := token.Key().Public().(ed25519.PublicKey)
	if stateOfToken(front.log, key, now) != tokenUnspent || stateOfToken(front.log, key, now.Add(2*time.Hour)) != tokenExpired {
		t.Error("a new token is not unspent for an hour, and then expired")
	}
	cfg := Config{Data: t.TempDir(), Name: "home", Logger: front.cfg.Logger}
	if _, err := Join(t.Context(), cfg, JoinRequest{Token: token.String()}); err != nil {
		t.Fatal(err)
	}
	if got := stateOfToken(front.log, key, now); got != tokenUsed {
		t.Errorf("a used token has the state %d", got)
	}
}
