package sites

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/site/routing"
)

func TestAnExactRedirectTakesOnlyItsOwnPath(t *testing.T) {
	exact := func(from, target string) Route {
		return with(from, routing.Options{Redirect: &routing.Redirect{From: strings.TrimSuffix(from, "/"), To: target, Exact: true}})
	}
	f := newFront(t, named("a", nil, to("/", "web"), exact("/", "/home/"), exact("/admin", "/admin/"),
		with("/admin", routing.Options{Allow: ranges("10.0.0.0/8")})))

	f.expect(f.send("GET a/?b"), 307, "[/home/?b]")
	f.expect(f.send("GET a/api"), 200)
	f.expect(f.send("GET a/admin"), 307, "[/admin/]")
	f.expect(f.send("GET a/admin/"), 403)
	f.expect(f.send("GET a/Admin"), 400)
}

func TestARateLimitCountsEachClientBeforeItsPassword(t *testing.T) {
	s := named("a", nil, with("/", routing.Options{
		RateLimit: &routing.RateLimit{Interval: time.Minute, Burst: 2}, Basic: &routing.Basic{Users: map[string]string{"ada": "pw"}},
	}))
	s.TrustedProxies = ranges("192.0.2.0/24")
	f, now := newFront(t, s), time.Now()
	f.now = func() time.Time { return now }

	f.expect(f.send("GET a/", "X-Forwarded-For: 2001:db8::1"), 401)
	f.expect(f.send("GET a/", "X-Forwarded-For: 2001:db8::2"), 401)
	f.expect(f.send("GET a/", "X-Forwarded-For: 2001:db8::3"), 429, "Retry-After:[60]")
	f.expect(f.send("GET a/", "X-Forwarded-For: 203.0.113.7"), 401)

	now = now.Add(time.Minute)
	f.expect(f.send("GET a/", "X-Forwarded-For: 2001:db8::1"), 401)
	f.expect(f.send("GET a/", "X-Forwarded-For: 2001:db8::1"), 429)
}

func TestOnlyListedOriginsMayReadResponses(t *testing.T) {
	cors := &routing.CORS{Origins: []string{"https://b.test"}, Methods: []string{"PUT"}, Credentials: true, MaxAge: time.Minute}
	f := newFront(t, named("a", nil, with("/", routing.Options{CORS: cors}),
		with("/own", routing.Options{CORS: cors, Basic: &routing.Basic{Users: map[string]string{"ada": "pw"}}})))
	const listed, shared = "Origin: https://b.test", "Allow-Origin:[https://b.test]"

	f.expect(f.send("GET a/", listed), 200, shared, "Allow-Credentials:[true]", "Vary:[Origin]")
	f.expect(f.send("GET a/", "Origin: https://c.test"), 200, "!Access-Control", "Vary:[Origin]")
	f.expect(f.send("OPTIONS a/own", listed, "Access-Control-Request-Method: PUT"), 204, shared, "Methods:[PUT]", "Max-Age:[60]")
	f.expect(f.send("OPTIONS a/own", listed), 401, shared)
}

func TestCompressionKeepsConditionsAndExceptions(t *testing.T) {
	f := newFront(t, named("a", nil, with("/", routing.Options{Compress: true, CompressExcept: []string{"text/csv"}})))
	long := strings.Repeat("a", 2000)

	f.expect(f.send("POST a/", "Accept: text/csv; charset=utf-8", "Accept-Encoding: gzip", "", long), 200, "!Content-Encoding")
	tag := f.send("POST a/", "Accept: text/plain", "Accept-Encoding: gzip", "", long).Header().Get("Etag")
	f.expect(f.send("PUT a/", "If-Match: "+tag), 200, `If-Match:["1"]`)
	f.expect(f.send("GET a/", "If-None-Match: "+tag, "If-Range: "+tag), 200, `If-None-Match:["1"]`, `!If-Range:["1"]`)
}
