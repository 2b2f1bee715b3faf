package site

import (
	"context"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

// acmeFields returns the spec of a site with a wildcard. Each word of settings is a field below spec.tls.acme, "=" and a value.
func acmeFields(settings string) api.Fields {
	f := api.Fields{"spec.hosts": api.List("*.example.com", "example.com"), "spec.tls.acme.email": api.Str("a@example.com")}
	for word := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(word, "=")
		f["spec.tls.acme."+name] = api.Str(value)
		if name == "dns.resolvers" {
			f[fieldDNSResolvers] = api.List(strings.Split(value, ",")...)
		}
	}
	return f
}

func TestRulesOfDNSChallenges(t *testing.T) {
	const cloudflare, rfc2136 = "dns.provider=cloudflare dns.secret=s ", "dns.provider=rfc2136 dns.secret=s "
	for settings, want := range map[string]string{
		"":                        "set tls.acme.dns",
		"dns.secret=s":            "needs a provider",
		cloudflare:                "",
		"dns.provider=cloudflare": "the value token",
		"dns.provider=cloudflare dns.secret=Hunter2_":                       "not the name of a secret",
		cloudflare + "eabSecret=other/hunter2":                              "not the name of a secret",
		cloudflare + "dns.server=a.example":                                 "needs no server",
		cloudflare + "dns.resolvers=192.0.2.1,2001:db8::1,[2001:db8::1]:54": "",
		cloudflare + "dns.resolvers=dns.example":                            "not an IP address",
		rfc2136:                                                             "primary server",
		rfc2136 + "dns.server=NS1.example.com.":                             "",
		rfc2136 + "dns.server=[2001:db8::1]:54":                             "",
		rfc2136 + "dns.server=ns1.example:0":                                "primary server",
		"dns.provider=rfc2136 dns.server=ns":                                "keyName and key",
		"dns.provider=webhook dns.server=http://hook.example:8080/dns":      "",
		"dns.provider=webhook dns.server=hook.example/dns":                  "",
		"dns.provider=webhook":                                              "needs a URL",
		"dns.provider=webhook dns.server=ftp://hook.example":                "needs a URL",
		"dns.provider=webhook dns.server=https://me:hunter2@hook.example":   "belong in the secret",
		"dns.provider=webhook dns.server=https://hook.example?t=hunter2":    "belong in the secret",
	} {
		var got string
		tlsRules(acmeFields(settings), func(_, format string, args ...any) { got += fmt.Sprintf(format, args...) })
		if !strings.Contains(got, want) || (want == "") != (got == "") || strings.Contains(got, "unter2") {
			t.Errorf("%s: %q, want %q", settings, got, want)
		}
	}
}

func TestOnlyNewDNSAddressesTakePrivilege(t *testing.T) {
	for _, c := range []struct {
		before, after string
		takes         bool
	}{
		{"", "dns.provider=cloudflare dns.secret=s eabSecret=e", false},
		{"", "dns.server=http://hook.example", true},
		{"dns.server=http://hook.example", "dns.server=http://other.example", true},
		{"dns.server=http://hook.example", "dns.server=http://hook.example dns.secret=s", true}, // the webhook may ignore the login
		{"dns.server=http://hook.example dns.secret=s", "dns.server=http://hook.example dns.secret=t", false},
		{"dns.server=http://hook.example", "", false},
		{"", "dns.resolvers=192.0.2.1", true},
	} {
		edit := lifecycle.Edited{Key: api.Key{Kind: "Site", Namespace: "a", Name: "s"}, Before: acmeFields(c.before), After: acmeFields(c.after)}
		if why := privilege(&lifecycle.Draft{Cluster: kindtest.NewCluster()}, edit); (why != "") != c.takes {
			t.Errorf("%+v: %q", c, why)
		}
	}
}

func TestNewHostsTakePrivilegeIfTheDNSServerNeedsNoLogin(t *testing.T) {
	for settings, takes := range map[string]bool{
		"dns.server=http://hook.example":              true,
		"dns.server=http://hook.example dns.secret=s": false,
		"dns.provider=cloudflare dns.secret=s":        false,
	} {
		edit := lifecycle.Edited{Before: acmeFields(settings), After: acmeFields(settings)}
		edit.After["spec.hosts"] = api.List("example.com")
		if why := dnsPrivilege(edit); why != "" {
			t.Errorf("%s, with fewer hosts: %q", settings, why)
		}
		edit.After["spec.hosts"] = api.List("example.com", "*.bank.example")
		if why := dnsPrivilege(edit); (why != "") != takes {
			t.Errorf("%s, with a new host: %q", settings, why)
		}
	}
}

func TestNobodyIsToldToOverwriteTheCertificateOfAnAuthority(t *testing.T) {
	now, key := time.Unix(0, 0), api.Key{Kind: "Site", Namespace: "a", Name: "s"}
	cert := &x509.Certificate{DNSNames: []string{"a.example"}, NotBefore: now, NotAfter: now.AddDate(1, 0, 0)}
	for want, f := range map[bool]api.Fields{false: acmeFields(""), true: {"spec.tls.secret": api.Str("own")}} {
		list := CheckCertificate(cert, []string{"a.example", "b.example"}, Secret(key, f), now)
		if len(list) != 1 || strings.Contains(list[0].Remedy.Command, "secret set") != want {
			t.Errorf("%v: %+v", f, list)
		}
	}
}

// certifier answers every order with an error.
type certifier struct {
	*kindtest.Host
	err error
}

func (c certifier) Certify(context.Context, host.Certificate) (time.Time, error) {
	return time.Unix(1, 0), c.err
}

func TestAFailingHostIsAFindingOfASiteThatIsReady(t *testing.T) {
	f := acmeFields("dns.provider=cloudflare")
	short := &host.Shortfall{
		Hosts: map[string]string{"*.example.com": "it says: no", "removed.example": "no"},
		Retry: time.Unix(3600, 0), Leftover: "remove the TXT record x: no",
	}
	out, err := certify(t.Context(), certifier{err: short}, kindtest.Inputs(f))
	if err != nil || !out.Has(fieldExpires) {
		t.Fatalf("%v, %v", out, err)
	}

	o := object("Site", "s", table, f)
	o.Results = map[string]lifecycle.Result{stepCertificate: {Outputs: out}}
	list := orderFindings(o)
	const want = "site/shop/s gets no new certificate for *.example.com: it says: no; it is retried at 1970-01-01 01:00 UTC"
	if len(list) != 2 || list[0].Sentence != want || list[1].Code != recordLeft {
		t.Fatalf("the findings are %+v", list)
	}
	if !strings.Contains(list[0].Remedy.Text, " _acme-challenge.example.com,") {
		t.Errorf("the remedy is %q", list[0].Remedy.Text)
	}
}
