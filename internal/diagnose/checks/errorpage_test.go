package checks

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/routing"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

func TestTheErrorPageOfASiteIsQuoted(t *testing.T) {
	for name, c := range map[string]struct {
		status  int
		page    string
		options *routing.Options
		want    string
	}{
		"HTML":         {status: 503, page: "<title>Maintenance</title><style>p {}</style><p>Back &amp; up", want: `"Maintenance Back & up"`},
		"a secret":     {status: 500, page: "hunter&#50;2 is wrong", want: `"*** is wrong"`},
		"a credential": {status: 500, page: strings.Repeat("so ", 76) + "db://app:other@db"},
		"standard":     {status: 502, page: "<h1>502 Bad Gateway</h1>"},
		"no error":     {status: 200, page: "Welcome"},
		"guarded":      {status: 503, page: "Maintenance", options: &routing.Options{}},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Host != "shop.test" || r.Header.Get("X-Forwarded-For") == "" || c.options != nil {
				t.Errorf("%s: the pod got a request for %s", name, r.Host)
			}
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.page)
		}))
		t.Cleanup(server.Close)

		at := netip.MustParseAddrPort(server.Listener.Addr().String())
		pages := ErrorPages{service.NewDirectory(), func(_ service.Pod, text string) (string, bool) {
			return strings.ReplaceAll(text, "hunter22", "***"), true
		}}
		pages.Directory.Update(service.Change{Pods: []service.Pod{{Key: api.Key{Kind: "Pod", Name: "web-0"}, Address: at.Addr()}}})
		shop := site.Site{Key: shopSite, Hosts: []string{"*.test", "shop.test"}, Routes: []site.Route{{Path: "/", Options: c.options}}}
		failing := site.FailingRoute{Site: shopSite, Path: "/", Cause: site.CauseServerError, Pods: []netip.AddrPort{at}}

		got := ""
		for _, f := range pages.Check(t.Context(), []site.Site{shop}, site.Report{Failing: []site.FailingRoute{failing}}) {
			_, got, _ = strings.Cut(f.GetRule(), "says ")
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
