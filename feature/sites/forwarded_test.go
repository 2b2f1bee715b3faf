package sites

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/kinds/site/routing"
)

func TestASiteThatTrustsEverybodyCountsNoLimitByAClaimedAddress(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", tellsVisitor)
	limit := routing.RateLimit{Scope: "open", Interval: time.Hour, Burst: 1}
	open := behindBalancer("open", with("/", routing.Options{RateLimit: &limit}))
	open.TrustedProxies = ranges("0.0.0.0/0", "::/0", balancer+"/32")
	w.serve(open)

	claiming := func(address string) string {
		return fmt.Sprintf("GET / HTTP/1.1\r\nHost: open\r\nX-Forwarded-For: %s\r\n\r\n", address)
	}
	for _, tt := range []struct{ name, sender, first, want string }{
		{"a first request", bystander, claiming("192.0.2.1"), "192.0.2.1, " + bystander},
		{"another claim", bystander, claiming("192.0.2.2"), "429"},
		{"a claim by the PROXY protocol", bystander, visitorV1 + claiming("192.0.2.3"), "429"},
		{"a visitor of a listed balancer", balancer, visitorV1 + claiming("192.0.2.4"), "192.0.2.4, 203.0.113.7"},
		{"that visitor's other claim", balancer, visitorV1 + claiming("192.0.2.5"), "429"},
		{"a visitor of a listed HTTP proxy", balancer, claiming("192.0.2.6"), "192.0.2.6, " + balancer},
		{"that one's claim", balancer, claiming("192.0.2.7, 192.0.2.6"), "429"},
	} {
		if got := outcomeOn(dialFrom(t, tt.sender, w.http, tt.first)); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
