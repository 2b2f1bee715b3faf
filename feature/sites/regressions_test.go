package sites

import (
	"fmt"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
)

func TestTableFollowsARequestThatUsedToWork(t *testing.T) {
	var table outcomes
	sites := []Site{named("a", []string{"a"}, to("/", "web"))}
	pod, now := netip.MustParseAddrPort("[fd00::1]:80"), time.Unix(1e9, 0)
	send := func(request string, result traffic.Result, visitors ...byte) {
		method, path, _ := strings.Cut(request, " ")
		for _, v := range visitors {
			now = now.Add(time.Second)
			e := event{result: result, request: httptest.NewRequest(method, path, nil), visitor: netip.AddrFrom4([4]byte{192, 0, 2, v})}
			table.record(targetOf(sites[0].Key, sites[0].Routes[0], pod), e, now)
		}
	}
	want := func(when, want string) {
		t.Helper()
		got := ""
		for _, o := range table.rows(sites, func(api.Key, string) []netip.AddrPort { return []netip.AddrPort{pod} }, now) {
			if o.Result == traffic.Regressed {
				got += fmt.Sprintf("%s: %d times for %d", o.Request, o.Count, o.Visitors)
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}

	send("POST /never", traffic.ServerError, 1, 2, 3)
	want("it has never worked", "")

	send("POST /orders/17/pay", traffic.Served, 1, 2)
	for i := range 4 * keptRequests {
		send(fmt.Sprintf("POST /%c%c", 'a'+i/26, 'a'+i%26), traffic.Served, 9)
	}
	pod = netip.MustParseAddrPort("[fd00::2]:80")
	send("POST /orders/18/pay", traffic.ServerError, 3, 3, 3)
	want("one visitor fails, after a scan and a rollout", "POST /orders/*/pay: 3 times for 1")

	send("POST /orders/19/pay", traffic.ServerError, 4, 5, 9)
	send("GET /", traffic.Served, 1, 2, 3)
	send("POST /orders/20/pay", traffic.Served, 9, 9, 9)
	want("other requests and one visitor succeed", "POST /orders/*/pay: 6 times for 3")

	send("POST /orders/21/pay", traffic.Served, 6)
	want("a second visitor succeeds", "")

	send("POST /orders/22/pay", traffic.Timeout, 1, 2, 3)
	want("it fails again", "POST /orders/*/pay: 3 times for 3")
	pod = netip.MustParseAddrPort("[fd00::3]:80")
	want("the pod is replaced", "")

	send("POST /orders/23/pay", traffic.Closed, 1, 2, 3)
	now = now.Add(outcomeAge)
	want("nobody tries any more", "")
}
