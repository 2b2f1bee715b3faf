package filter

import (
	"net/netip"
	"testing"
	"time"

	"starling.dev/starling/kinds/site/routing"
)

func TestAFloodOfAddressesNeitherFillsTheMemoryNorFreesAnActiveClient(t *testing.T) {
	var l limiter
	now := time.Unix(1, 0)
	client := func(n int) bucket {
		address := netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})
		return bucket{routing.RateLimit{Interval: time.Hour, Burst: 1}, netip.PrefixFrom(address, 32)}
	}

	for n := range 3 * generationSize {
		if l.take(client(n), now) > 0 {
			t.Fatalf("the first request of client %d is refused", n)
		}
		if n%1000 == 0 && l.take(client(0), now) != time.Hour {
			t.Fatalf("after %d others, the first client is forgotten", n)
		}
	}
	if n := len(l.recent) + len(l.older); n > 2*generationSize {
		t.Errorf("it remembers %d clients", n)
	}
}
