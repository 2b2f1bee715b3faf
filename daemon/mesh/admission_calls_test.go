package mesh

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"testing"
	"testing/synctest"
)

func TestOneAddressTakesOneCallSlot(t *testing.T) {
	calls := NewCalls(&Newcomers{})
	for i := range 2 * maxCalls {
		if err := calls.Check("front:7947"); err != nil || calls.Add("front:7947", ed25519.PublicKey{byte(i)}) != nil {
			t.Fatalf("invitation %d: %v", i, err)
		}
	}
	for i := 1; i < maxCalls; i++ {
		_ = calls.Add(fmt.Sprint("m", i, ":7947"), nil)
	}
	if calls.Check("another:7947") == nil || calls.Check("front:7947") != nil {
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
			calls, made := NewCalls(&Newcomers{}), 0
			calls.stateOf = func(_ context.Context, token ed25519.PublicKey) tokenState { return tokenState(token[0]) }
			calls.callOnce = func(context.Context, string) bool { made++; return c.answers }
			for _, state := range c.tokens {
				_ = calls.Add("front:7947", ed25519.PublicKey{byte(state)})
			}

			go calls.Run(t.Context())
			synctest.Wait()
			if going := len(calls.orders) > 0; going != c.going || made != c.calls {
				t.Errorf("%s: %d calls, and they go on: %v", name, made, going)
			}
		})
	}
}
