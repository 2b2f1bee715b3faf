package checks

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

func TestADecliningRouteGetsOneFindingWithItsReason(t *testing.T) {
	for want, route := range map[string]site.DecliningRoute{
		"X-Forwarded-For":        {Status: 429},
		"Upgrade and Connection": {Status: 426},
		"protocol http1":         {Status: 426, HTTP2: true},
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

func TestADeclinedWebSocketDoesNotExplainEveryBadRequest(t *testing.T) {
	report := site.Report{Declining: []site.DecliningRoute{{Status: 400}}, Rejecting: []site.RejectingRoute{{Status: 400}}}
	found := Rejections(report, service.NewDirectory(), func(netip.AddrPort) bool { return false })
	if len(found) != 2 || !strings.Contains(found[0].GetRemedy(), "the site's host") || !strings.Contains(found[1].GetRemedy(), "Upgrade") {
		t.Errorf("got %v", found)
	}

	if found := Rejections(report, service.NewDirectory(), func(netip.AddrPort) bool { return true }); len(found) != 1 {
		t.Errorf("for a pod that expects TLS, got %v", found)
	}
}

func TestDefectiveAnswersAreNotices(t *testing.T) {
	for defect, want := range map[site.Defect]string{
		site.DefectTruncated: "breaking off", site.DefectOverlong: "count the bytes", site.DefectRedirect: "its own port",
	} {
		report := site.Report{Defective: []site.DefectiveRoute{{Defect: defect}}}
		mentions(t, Rejections(report, service.NewDirectory(), nil), "notice: ", want)
	}
}

func TestRefusedLoginsCastDoubtOnlyIfTheirRequestWasServed(t *testing.T) {
	for regressed, want := range map[bool]string{true: "true", false: ""} {
		report := site.Report{Rejecting: []site.RejectingRoute{{Status: 401, Sudden: true, Regressed: regressed}}}
		if found := Rejections(report, service.NewDirectory(), nil); len(found) != 1 || found[0].GetFigures()[finding.FigureDoubt] != want {
			t.Errorf("regressed is %v: got %v", regressed, found)
		}
	}
}

func TestARouteThatHasServedNeedsNoStripPath(t *testing.T) {
	for served, want := range map[bool]string{false: "stripPath", true: "!stripPath"} {
		report := site.Report{Rejecting: []site.RejectingRoute{{Path: "/static", Status: 404, Served: served}}}
		mentions(t, Rejections(report, service.NewDirectory(), nil), "that the program has the", want)
	}
}

func TestFrequentFailureIsNamedUnlessItsRouteSaysTheSame(t *testing.T) {
	key := api.Key{Kind: "Site", Namespace: "default", Name: "shop"}
	report := site.Report{Frequent: []site.FrequentFailure{{Site: key, Path: "/", Request: "GET /", Status: 404}}}
	reads(t, FrequentFailures(report), `notice: site/shop: its pods keep answering "GET /" with 404 Not Found. `)

	report.Rejecting = []site.RejectingRoute{{Site: key, Path: "/"}}
	reads(t, FrequentFailures(report))

	report.Frequent[0].Status, report.Frequent[0].Defect = 200, site.DefectCookieDomain
	reads(t, FrequentFailures(report), `notice: site/shop: its pods keep answering "GET /" with 200 OK, `+
		"setting a cookie for another domain, which browsers drop. Correct the program's domain for cookies, or leave it out.")
}
