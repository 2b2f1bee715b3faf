package oneoff

import (
	"testing"
	"time"

	"starling.dev/starling/lifecycle"
)

func TestOnlyTheMajorityGivesUpASilentHolder(t *testing.T) {
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		holder         lifecycle.Member
		isolated, want bool
	}{
		{lifecycle.Member{Alive: true}, false, false},
		{lifecycle.Member{Since: now.Add(time.Second - holderGrace)}, false, false},
		{lifecycle.Member{Since: now.Add(-holderGrace)}, false, true},
		{lifecycle.Member{Since: now.Add(-holderGrace)}, true, false},
		{lifecycle.Member{Since: now, Removed: true}, true, true},
		{lifecycle.Member{Alive: true, Untrusted: true}, false, true},
	} {
		if got := isLost(c.holder, now, c.isolated); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
