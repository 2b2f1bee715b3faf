package proxy

import (
	"fmt"
	"strings"
	"testing"
)

func TestRulesBecomeHostsAndPrefixes(t *testing.T) {
	for rule, want := range map[string]string{
		`(Host("A") && PathPrefix("/x"))`:                      "[{a /x}]",
		`pathprefix("/x") && (HOST("a") || Host("b",))`:        "[{a /x} {b /x}]",
		`Host("a") || Host("b") && PathPrefix("/x", "/y")`:     "[{a } {b /x} {b /y}]",
		`Host("a") && PathPrefix("/x/y") && PathPrefix("/x")`:  "[{a /x/y}]",
		`Host("a") && PathPrefix("/x") && PathPrefix("/y")`:    "[]",
		`Host("a") && Host("b")`:                               "[]",
		`Host("a") || PathPrefix("/x")`:                        "[]",
		`Host("a") && PathPrefix("")`:                          "[]",
		`Host("a") && !PathPrefix("/admin")`:                   "[]",
		`Host("a") && ClientIP("10.0.0.0/8")`:                  "[]",
		`Host("a"))`:                                           "[]",
		`&&("a")`:                                              "[]",
		strings.Repeat(`Host("a", "a") && `, 99) + `Host("a")`: "[]",
	} {
		if got := fmt.Sprint(ParseRule(rule).Scopes()); got != want {
			t.Errorf("%s: got %s, want %s", rule, got, want)
		}
	}
}

func TestGuardsAreFoundAnywhereInARule(t *testing.T) {
	if !ParseRule(`!(Method("GET") || ClientIP("10.0.0.1"))`).ExcludesVisitors() || ParseRule(`Path("/!Header")`).ExcludesVisitors() {
		t.Error("a negated matcher is misread")
	}
	if !ParseRule(`Path("/", "/admin")`).IsForSomePaths() {
		t.Error("the second path is missed")
	}
}

func TestPatternsBecomeRedirects(t *testing.T) {
	const none = "[] false"
	for _, c := range [][3]string{
		{`https://(.*)/.well-known/(?:ab|cd)`, "https://${1}/dav", "[{/.well-known/ab /dav false} {/.well-known/cd /dav false}] true"},
		{`^https?://([^/]+)/?$`, "https://$1/admin/", "[{/ /admin/ true}] true"},
		{`^https?://www\.(.+)`, "https://$1", "[{/ https://a.test/ false}] true"},
		{`^https://www.a.test/old(/.*)?$`, "https://b.test/new$1", "[{/old https://b.test/new false}] true"},
		{`/media$`, "/media/", "[{/media /media/ true}] true"},
		{`^https://b.test/(.*)`, "https://c.test/$1", "[] true"},
		{`^https://www.a.test/admin`, "https://b.test", none},
		{`^https://www.a.test/admin/.*`, "/", none},
		{`^https://www.a.test/admin/.+`, "/", none},
		{`^https://www.a.test/user/\d+`, "/", none},
		{`^https://.*\.php$`, "/", none},
		{`^https://\S+\.php$`, "/", none},
		{`^https://www.a.test(?i)/admin$`, "/", none},
		{`admin`, "login", none},
		{`(`, "/", none},
	} {
		if got := fmt.Sprint(Redirects(c[0], c[1], Scope{Host: "www.a.test"})); got != c[2] {
			t.Errorf("%s: got %s, want %s", c[0], got, c[2])
		}
	}
}
