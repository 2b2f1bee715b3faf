package voters

import (
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
)

func TestAShortLeaseIsRenewedSoonAfterSlowRounds(t *testing.T) {
	clock := &turn.Clock{Boot: time.Minute}
	l := NewLeases(New(Config{Clock: clock}, nil), nil)
	l.Grace = func(crdt.Ref) time.Duration { return time.Second }
	slow := slowRound * 9 / 10
	s := &lease{last: grant{Length: LengthFor(time.Second)}, rounds: [2]time.Duration{slow, slow}}
	if got := l.nextRenewal(s) - clock.Boot; got != time.Second {
		t.Errorf("a lease of %v is renewed after %v, want 1s", s.last.Length, got)
	}
}
