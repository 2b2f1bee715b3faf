package site

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site/routing"
)

func parse(t *testing.T, spec string) (api.Fields, error) {
	t.Helper()
	catalog := api.NewCatalog(nil, table)
	docs, err := catalog.ParseYAML("site.yaml", []byte("kind: Site\nname: shop\nspec: {"+spec+"}\n"))
	if err != nil {
		return nil, err
	}
	return catalog.Effective("Site", docs[0].Fields), nil
}

func TestRoutesInheritOptions(t *testing.T) {
	f, err := parse(t, `to: "web:80", allow: [10.0.0.0/8], auth: {basic: users}, compress: true, headers: {request: {A: site, B: site}},
  routes: {
    a: {path: /a/, to: "web:80", stripPath: true, compress: false, headers: {request: {b: route}}},
    b: {path: /b, to: "web:80", allow: ["::1"], auth: {forward: "login.sso:http/v", copyHeaders: [User, cookie]}},
    c: {path: /c, to: "web:80", auth: {none: true}}}, redirects: {d: {path: /d, to: /a}}`)
	if err != nil {
		t.Fatal(err)
	}

	const inherited = `"RequestHeaders":{"a":"site","b":"site"},"Compress":true}`
	const office, reserved = `{"Allow":["10.0.0.0/8"],`, `"Reserved":["X-Forwarded-User","User"],`
	want := []string{
		office + reserved + `"Basic":{"Secret":"users","Consume":true},` + inherited,
		office + reserved + `"Basic":{"Secret":"users","Consume":true},"Strip":"/a","RequestHeaders":{"a":"site","b":"route"}}`,
		`{"Allow":["::1/128"],` + reserved +
			`"Forward":{"Namespace":"sso","Service":"login","Port":"http","Target":"/v","Copy":["User","cookie"]},` + inherited,
		office + reserved + inherited,
		office + `"Redirect":{"From":"/d","To":"/a","Permanent":false},` + reserved + `"Basic":{"Secret":"users","Consume":true},` + inherited,
	}
	for i, r := range Routes(f) {
		if got, _ := json.Marshal(Options(api.Key{Namespace: "shop"}, f, r)); string(got) != want[i] {
			t.Errorf("%s has %s, want %s", r.At, got, want[i])
		}
	}

	if f, _ = parse(t, `to: "web:80"`); Options(api.Key{}, f, Routes(f)[0]) != nil {
		t.Error("a plain site has options")
	}
}

func TestInvalidOptionsAreRefused(t *testing.T) {
	for spec, want := range map[string]string{
		`errorPage: {file: a.html}`:                            "name the config",
		`errorPage: {config: Pages!}`:                          "spec.errorPage.config",
		`errorPage: pages`:                                     "a map with the fields config, file",
		`errorPage: {config: pages}, tls: {passthrough: true}`: "remove errorPage",
		`proxyProtocol: true`:                                  "list the balancer's addresses",
		`trustedProxies: [10.0.0.1], tls: {passthrough: true}`: "set proxyProtocol",
		`healthCheck: true`:                                    "enabled",
		`healthCheck: {shutdownDelay: 5s}`:                     "add enabled: true",
		`healthCheck: {enabled: true, shutdownDelay: 2m}`:      "1m",
		`healthCheck: {enabled: true}, internal: true`:         "an internal site",
		`allow: []`:                                                      "the list is empty",
		`allow: [office]`:                                                "neither an IP address nor a range",
		`trustedProxies: ["::ffff:10.0.0.1"]`:                            "in the form of IPv6",
		`hosts: [a.test], canonicalHost: b.test`:                         "not one of the site's hosts",
		`redirects: {a: {path: a, to: /b}}`:                              "slash",
		`redirects: {a: {path: /a, to: /a/b}}`:                           "without end",
		`redirects: {a: {path: /a, to: b.test}}`:                         "neither a URL",
		`redirects: {a: {path: /a, to: "/b?c"}}`:                         "no query",
		`auth: {basic: "ada:secret"}`:                                    "the name of a secret",
		`auth: {forward: "http://login/v"}`:                              "NAME:PORT/PATH",
		`auth: {forward: "a:80/", askFirst: ["http://ban/"]}`:            "NAME:PORT/PATH",
		`auth: {askFirst: ["ban:80/"]}`:                                  "name the last one there",
		`auth: {copyHeaders: [User]}`:                                    "set that too",
		`headers: {request: {Content-Length: "1"}}`:                      "sets this header itself",
		`headers: {request: {Host: "a b"}}`:                              "not the name of a host",
		`headers: {response: {A: "b\nc"}}`:                               "one line",
		`https: {name: a.test}`:                                          "enabled: true",
		`https: {enabled: true, trust: ca}`:                              "needs the name",
		`internal: true, hosts: [a.test]`:                                "called by its name",
		`routes: {a: {path: /, to: "web:80", allow: ["::1"]}}`:           "the same path",
		`redirects: {a: {path: /, to: "https://b.test"}}`:                "the same path",
		`routes: {a: {path: "/admin/*", to: "web:80", allow: ["::1"]}}`:  "no plain path",
		`routes: {a: {path: "/{lang}/a", to: "web:80", allow: ["::1"]}}`: "no plain path",
		`allow: [10.1.2.3/8]`:                                            "not the beginning of its range",
		`tls: {default: true}`:                                           "no certificate",
		`tls: {passthrough: true, secret: a}`:                            "the pods have the certificate",
		`tls: {passthrough: true}, auth: {basic: users}`:                 "remove auth",
		`tls: {passthrough: true}, headers: {request: {A: b}}`:           "remove headers",
	} {
		if _, err := parse(t, `to: "web:80", `+spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", spec, err, want)
		}
	}
}

func TestAStoredInvalidRangeMatchesNoAddress(t *testing.T) {
	ranges := Ranges(api.Fields{"spec.allow": api.List("10.1.2.3/8")}, "spec.allow")
	if len(ranges) != 1 || ranges[0].IsValid() {
		t.Errorf("got %v", ranges)
	}
}

func TestLimitsOriginsAndExactRedirectsAreChecked(t *testing.T) {
	for spec, want := range map[string]string{
		`redirects: {a: {path: /, to: /a/, exact: true}, b: {path: /b, to: /b/, exact: true}}`: "<nil>",

		`redirects: {a: {path: /a, to: /a, exact: true}}`: "without end",
		`redirects: {a: {path: /a, to: /a/}}`:             "exact: true",
		`rateLimit: {burst: 5}`:                           "needs a number of requests",
		`rateLimit: {requests: -1}`:                       "rateLimit.requests",
		`cors: {origins: ["https://a.test/"]}`:            "is not an origin",
		`cors: {methods: [PUT]}`:                          "name the origins",
		`compressExcept: [csv]`:                           "is not a media type",
	} {
		if _, err := parse(t, `to: "web:80", `+spec); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", spec, err, want)
		}
	}
}

func TestRoutesShareTheRateLimitOfTheirSite(t *testing.T) {
	f, err := parse(t, `to: "web:80", rateLimit: {requests: 30, per: 1m},
  routes: {a: {path: /a, to: "web:80"}, b: {path: /b, to: "web:80", rateLimit: {requests: 0}}}`)
	if err != nil {
		t.Fatal(err)
	}

	of := func(route int) *routing.RateLimit { return rateLimitOf(api.Key{}, f, Routes(f)[route]) }
	if own := *of(0); own.Interval != 2*time.Second || own.Burst != 30 || *of(1) != own || of(2) != nil {
		t.Errorf("the limits are %v, %v and %v", own, of(1), of(2))
	}
}
