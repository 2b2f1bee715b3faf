package site

import (
	"net/netip"
	"testing"

	"starling.dev/starling/internal/telemetry/traffic"
)

func TestAReportStillListsFailingRoutes(t *testing.T) {
	one, two := netip.MustParseAddrPort("[fd00::1]:80"), netip.MustParseAddrPort("[fd00::2]:80")
	r := Report{Outcomes: []traffic.Outcome{
		{Path: "/down", Pod: one, Result: traffic.ServerError, Request: "GET /a", Streak: 3},
		{Path: "/down", Pod: one, Result: traffic.ServerError, Request: "GET /b", Streak: 2},
		{Path: "/half", Pod: one, Result: traffic.Refused, Streak: 5},
		{Path: "/half", Pod: two, Result: traffic.Served, Count: 5},
		{Path: "/well", Pod: one, Result: traffic.Rejected, Streak: 50},
	}}
	r.fillDeprecated()
	if f := r.Failing; len(f) != 2 || !f[0].Down() || f[0].Cause != CauseServerError || f[1].Down() || f[1].Ready != 2 {
		t.Errorf("got %+v", f)
	}
}
