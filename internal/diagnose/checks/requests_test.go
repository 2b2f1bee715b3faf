package checks

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/netstack/dns"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

func TestWordsForFailingRequests(t *testing.T) {
	at := netip.MustParseAddrPort("[fd00::1]:8080")
	directory := service.NewDirectory()
	directory.Update(service.Change{Pods: []service.Pod{
		{Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "web-0"}, Address: at.Addr(), Machine: "m3"},
	}})
	s := site.Site{Key: api.Key{Kind: "Site", Namespace: "shop", Name: "web"}}
	s.Routes = []site.Route{{Path: "/", HTTP2: true, Timeout: time.Second}}
	plain := func(netip.AddrPort) bool { return false }

	for cause, want := range map[site.Cause][2]string{
		site.CauseTimeout:     {"no answer begins within the timeout of 1s", "raise spec.timeout of the site"},
		site.CauseProtocol:    {"the route has protocol http2, but port 8080 does not answer in HTTP/2", "http1 with `peer edit site/shop/web`"},
		site.CauseServerError: {"nearly every answer has a status of 500 or more", "`peer logs pod/shop/web-0`"},
		site.CauseRefused:     {"connections to port 8080 are refused", "on which address and port the program listens"},
		site.CauseClosed:      {"connections to port 8080 are closed without an answer", "crashes"},
		site.CauseUnreachable: {"m1 can't connect to port 8080", "`peer doctor` on m3, where the pod runs, and on m1"},
	} {
		severities := map[[2]int]string{{6, 12}: "warning", {6, 6}: "critical", {20, 20}: "critical"} // by failed and all requests
		switch cause {
		case site.CauseTimeout, site.CauseServerError: // a few may all be for one page
			severities[[2]int{6, 6}] = "warning"
			severities[[2]int{19, 19}], severities[[2]int{19, 20}] = "critical", "critical" // a success makes nothing worse
		case site.CauseUnreachable: // other machines may reach the pod
			severities[[2]int{6, 6}], severities[[2]int{20, 20}] = "warning", "warning"
		}
		for n, severity := range severities {
			failing := site.FailingRoute{Site: s.Key, Path: "/", Cause: cause, Pods: []netip.AddrPort{at}, Requests: n[1], Failed: n[0]}
			f := observe.Decode(Requests([]site.Site{s}, site.Report{Failing: []site.FailingRoute{failing}}, directory, "m1", plain)[0])
			got := fmt.Sprintf("%s: %s", f.Severity, f.Sentence)
			if got != severity+": site/shop/web: requests for / fail at pod/shop/web-0: "+want[0] || !strings.Contains(f.Remedy.Text, want[1]) {
				t.Errorf("%s: %s\nto do: %s", cause, got, f.Remedy.Text)
			}
		}
	}
	if found := Requests([]site.Site{s}, site.Report{Requests: 9, Errors: 9}, directory, "m1", plain); len(found) > 0 {
		t.Errorf("the report of an earlier release gives %v", found)
	}

	closed := site.Report{Failing: []site.FailingRoute{{Site: s.Key, Path: "/", Cause: site.CauseClosed, Pods: []netip.AddrPort{at}}}}
	found := Requests([]site.Site{s}, closed, directory, "m1", func(netip.AddrPort) bool { return true })
	if !strings.Contains(found[0].GetRule(), "port 8080 expects TLS") || !strings.Contains(found[0].GetRemedy(), "https: {enabled: true}") {
		t.Errorf("a port with TLS gives %v", found)
	}
}

func TestWordsForNames(t *testing.T) {
	app := api.Key{Kind: "Pod", Namespace: "shop", Name: "app"}
	missing := dns.MissingName{Pod: app, Name: "dbb.shop.svc.cluster", Nearest: "db.shop.svc.cluster"}
	got := observe.Decode(Lookups([]dns.MissingName{missing})[0]).Sentence
	if got != "pod/shop/app: it keeps looking up dbb.shop.svc.cluster, which does not exist; did you mean db.shop.svc.cluster?" {
		t.Error(got)
	}

	asking := api.Key{Kind: "Pod", Namespace: "default", Name: "app"}
	list := Resolvers(dns.Outage{Resolvers: []string{"192.0.2.1:53"}}, "/data/resolv.conf", []api.Key{asking})
	if len(list) != 2 || list[0].Rule != "no resolver answers (192.0.2.1:53), so pods find no names outside the cluster" {
		t.Fatal(list)
	}
	if f := list[1]; f.What != "pod/app" || f.Severity != "warning" || !strings.Contains(f.Rule, "its lookups of names outside") {
		t.Error(f)
	}
}
