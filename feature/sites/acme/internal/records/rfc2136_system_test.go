//go:build system

package records

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/sites/acme/internal/dns01"
	"starling.dev/starling/test/dnstest"
)

func knot(t *testing.T, zone string) (dnstest.Server, RFC2136) {
	server := dnstest.Start(t, map[string]string{"example.com": zone})
	key, _ := base64.StdEncoding.DecodeString(dnstest.Key)
	return server, RFC2136{Primary: dns01.RFC2136{Server: string(server), Key: dns01.TSIG{Name: dnstest.KeyName, Key: key}}, Owner: "us"}
}

func TestKnotFollowsTheGoal(t *testing.T) {
	server, p := knot(t, "* CNAME elsewhere.example.net.\n*.old A 192.0.2.9\nmail MX 1 mx.example.net.")
	for host, asked := range map[string]string{
		"example.com": "example.com", "shop.example.com": "shop.example.com", "*.apps.example.com": "any.apps.example.com",
		"new.old.example.com": "new.old.example.com", "mail.example.com": "mail.example.com",
	} {
		for _, goal := range []string{"192.0.2.1 192.0.2.2 2001:db8::1", "192.0.2.2 192.0.2.3"} {
			keep(t, p, host, Goal{Addresses: addrs(goal), TTL: time.Minute})
			if got := strings.Join(server.Addresses(t, asked), " "); got != goal {
				t.Errorf("%s has %q, want %s", asked, got, goal)
			}
		}
	}

	const want = "[cluster=us address=192.0.2.2 cluster=us address=192.0.2.3]"
	if got := fmt.Sprint(server.TXT(t, "_wildcard.apps._starling.example.com")); got != want {
		t.Errorf("the claims are %s, want %s", got, want)
	}
}

func TestKnotKeepsWhatIsForeign(t *testing.T) {
	_, p := knot(t, "shop 3600 A 192.0.2.1\nshop 3600 A 192.0.2.9\nwww CNAME shop")
	g := Goal{Addresses: addrs("192.0.2.1"), TTL: time.Minute}
	if s := keep(t, p, "www.example.com", g); s.Alias != "shop.example.com" || len(s.Records) > 0 {
		t.Errorf("the alias has become %+v", s)
	}
	if s := keep(t, p, "shop.example.com", g); len(s.Foreign(g)) != 2 || s.Records[0].TTL != time.Hour {
		t.Errorf("the foreign records have become %+v", s)
	}

	g.Adopt = addrs("192.0.2.1 192.0.2.9")
	s, longest, err := Keep(t.Context(), p, "shop.example.com", g, permitAll)
	if err != nil || addressesOf(s) != "192.0.2.1" || s.Records[0].TTL != time.Minute || longest != time.Hour {
		t.Errorf("after the adoption: %+v, cached for %v (%v)", s, longest, err)
	}

	p.Owner = "them"
	if s := keep(t, p, "shop.example.com", Goal{Addresses: addrs("192.0.2.7"), TTL: time.Minute}); addressesOf(s) != "192.0.2.1" {
		t.Errorf("another cluster has made it %s", addressesOf(s))
	}
}

func TestTwoWritersCannotEmptyAHostAtKnot(t *testing.T) {
	_, p := knot(t, "")
	raceToRemove(t, p)
}

func TestKnotsRefusalsSayWhy(t *testing.T) {
	_, p := knot(t, "sub NS ns.example.net.")
	wrong := p
	wrong.Primary.Key.Key = []byte("wrong")
	for want, test := range map[string]struct {
		p    RFC2136
		host string
	}{"BADSIG": {wrong, "example.com"}, "primary server": {p, "example.org"}, "not the name server": {p, "a.sub.example.com"}} {
		_, _, err := Keep(t.Context(), test.p, test.host, Goal{Addresses: addrs("192.0.2.1"), TTL: time.Minute}, permitAll)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", test.host, err, want)
		}
	}
}
