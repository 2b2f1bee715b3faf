package checks

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/internal/finding"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

func TestADecliningRouteGetsOneFindingWithItsReason(t *testing.T) {
	for want, route := range map[string]site.DecliningRoute{
		"X-Forwarded-For":        {Status: 429},
		"Upgrade and Connection": {Status: 400},
		"protocol http1":         {Status: 400, HTTP2: true},
	} {
		for _, rejecting := range [][]site.RejectingRoute{nil, {{Status: route.Status}}} {
			report := site.Report{Declining: []site.DecliningRoute{route}, Rejecting: rejecting}
			found := Rejections(report, service.NewDirectory(), func(netip.AddrPort) bool { return false })
			if len(found) != 1 || !strings.Contains(fmt.Sprint(found), want) || found[0].GetFigures()[finding.FigureDoubt] == "" {
				t.Errorf("got %v, want %q", found, want)
			}
		}
	}
}
