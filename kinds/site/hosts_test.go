package site

import (
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestAnInternationalHostWorksInAllOfASpec(t *testing.T) {
	f, err := parse(t, `hosts: [Bücher.example, "*.bücher.example", ab--c.straße.example], canonicalHost: www.BÜCHER.example, to: "web:80",
  cors: {origins: ["https://app.bücher.example:8443"]}, redirects: {old: {path: /old, to: "https://alt.bücher.example/New"}},
  headers: {request: {Host: "intern.bücher.example:8080"}}`)
	if err != nil {
		t.Fatal(err)
	}

	routes := Routes(f)
	own, redirect := Options(api.Key{}, f, routes[0]), Options(api.Key{}, f, routes[1])
	got := append(f.Strings("spec.hosts"), f.String(fieldCanonicalHost), own.CORS.Origins[0], redirect.Redirect.To, own.RequestHeaders["host"])
	want := []string{
		"xn--bcher-kva.example", "*.xn--bcher-kva.example", "ab--c.xn--strae-oqa.example", "www.xn--bcher-kva.example",
		"https://app.xn--bcher-kva.example:8443", "https://alt.xn--bcher-kva.example/New", "intern.xn--bcher-kva.example:8080",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheAuthorityAndTheNameServerGetInternationalNamesInASCII(t *testing.T) {
	f, err := parse(t, `hosts: [bücher.example], to: "web:80", dns: {provider: rfc2136, secret: dns, server: ns.bücher.example},
  tls: {acme: {email: Ops@bücher.example, dns: {provider: rfc2136, secret: dns, server: "ns.bücher.example:5353"}}}`)
	if err != nil {
		t.Fatal(err)
	}

	got := strings.Join([]string{contactOf(f), dnsServer(f), f.String(fieldRecordsServer)}, " ")
	if want := "Ops@xn--bcher-kva.example ns.xn--bcher-kva.example:5353 ns.xn--bcher-kva.example"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBothSpellingsClaimTheSameHost(t *testing.T) {
	for _, host := range []string{"bücher.example", "xn--bcher-kva.example"} {
		f, err := parse(t, `to: "web:80", hosts: [`+host+`]`)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := exclusive(f), []string{"bücher.example (xn--bcher-kva.example)"}; !slices.Equal(got, want) {
			t.Errorf("%s claims %q, want %q", host, got, want)
		}
	}
	if !Takes("shop.xn--bcher-kva.example", "*.Bücher.example") || Takes("bücher.example", "bucher.example") {
		t.Error("Takes depends on the spelling")
	}
}
