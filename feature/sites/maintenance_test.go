package sites

import (
	"testing"
	"time"

	"starling.dev/starling/kinds/site/routing"
)

var sorry = &routing.Page{Type: "text/html", Content: "<h1>Sorry</h1>"}

func TestTheErrorPageReplacesOnlyTheSitesOwnFailures(t *testing.T) {
	guarded := with("/guarded", routing.Options{Forward: &routing.Forward{Service: "gone", Target: "/"}})
	s := named("a", nil, to("/", "web"), to("/gone", "gone"), guarded, with("/small", routing.Options{MaxBody: 1}))
	s.ErrorPage = sorry
	f := newFront(t, s)

	f.expect(f.send("GET a/gone"), 503, sorry.Content, "Content-Type:[text/html]", "Cache-Control:[no-store]", "!starling", "!Retry-After")
	f.expect(f.send("GET a/guarded"), 503, sorry.Content)
	f.expect(f.send("POST a/small", "", "too long"), 413, "!Sorry")
	f.expect(f.send("GET a/"), 200, "!Sorry")
}

func TestMaintenanceAdmitsOnlyListedVisitors(t *testing.T) {
	s := named("a", nil,
		with("/", routing.Options{ResponseHeaders: map[string]string{"x-frame-options": "DENY"}}),
		with("/office", routing.Options{Allow: ranges("10.0.0.0/8")}),
		with("/login", routing.Options{Forward: &routing.Forward{Service: "login", Target: "/"}}))
	s.ErrorPage, s.TrustedProxies, s.TLS.Thumbprint = sorry, ranges("192.0.2.1/32"), "account"
	s.Maintenance = &routing.Maintenance{Admit: ranges("203.0.113.7/32"), RetryAfter: 2 * time.Minute}
	f, admitted := newFront(t, s), "X-Forwarded-For: 203.0.113.7"

	f.expect(f.send("GET a/"), 503, sorry.Content, "Retry-After:[120]", "DENY")
	f.expect(f.send("GET a/", admitted+", 198.51.100.1"), 503)
	f.expect(f.send("GET a/login"), 503, sorry.Content)
	f.expect(f.send("GET a/office"), 403, "!Sorry")
	if figures := f.outcomes.samples([]Site{s}, f.endpoints); len(figures) > 0 || f.failed.Load() > 0 {
		t.Errorf("the refusals count as %d failures, with the figures %v; want none", f.failed.Load(), figures)
	}

	f.expect(f.send("GET a/", admitted), 200, "!Retry-After")
	f.expect(f.send("GET a/office", admitted), 403)
	f.expect(f.send("GET a/login", admitted), 302)
	f.expect(f.send("GET a/.well-known/acme-challenge/0123456789abcdefghijklmn"), 200, "klmn.account")

	s.TrustedProxies, s.ErrorPage = nil, nil
	f = newFront(t, s)
	f.expect(f.send("GET a/", admitted), 503, "down for maintenance")
}
