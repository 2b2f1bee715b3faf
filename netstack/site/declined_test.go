package site

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
)

func TestRoutesThatDeclineRequests(t *testing.T) {
	pods := []netip.AddrPort{netip.MustParseAddrPort("[fd00::1]:80"), netip.MustParseAddrPort("[fd00::2]:80")}
	ready := func(api.Key, string) []netip.AddrPort { return pods }
	route := Route{Path: "/", Backends: []Backend{{"web", 100}}}
	sites, now := []Site{{Routes: []Route{route}}}, time.Unix(1e9, 0)

	for name, c := range map[string]struct {
		answers string // a status with a path answers a request for a WebSocket
		want    int
	}{
		"most are throttled":    {strings.Repeat("200 429 429 ", 9), 429},
		"some are throttled":    {strings.Repeat("200 200 429 ", 30), 0},
		"a short burst":         {strings.Repeat("429 ", 9), 0},
		"the limit was raised":  {strings.Repeat("429 ", 200) + strings.Repeat("200 ", 64), 0},
		"the header is dropped": {"200 400/a 400/b 200 400/c 400/d 400/e", 400},
		"a page is the answer":  {strings.Repeat("200/ws ", 5), 200},
		"one was accepted":      {"101/ws " + strings.Repeat("400/ws ", 20), 0},
		"a login is missing":    {strings.Repeat("401/ws ", 20), 0},
		"a scanner":             {"404/a 404/b 404/c 404/d 404/e 404/f", 0},
	} {
		var o outcomes
		for i, answer := range strings.Fields(c.answers) {
			code, path, upgrade := strings.Cut(answer, "/")
			r := httptest.NewRequest(http.MethodGet, "http://a/"+path, nil)
			if upgrade {
				r.Header.Set("Upgrade", "WebSocket")
			}
			status, _ := strconv.Atoi(code)
			o.recordAnswer(targetOf(api.Key{}, route, pods[i%2]), r, &http.Response{StatusCode: status}, now)
		}

		got := 0
		for _, r := range o.declining(sites, ready, now) {
			got += r.Status
		}
		if got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
		if later := o.declining(sites, ready, now.Add(outcomeAge)); later != nil {
			t.Errorf("%s: without further requests, %v", name, later)
		}
	}
}
