//go:build system

package acme

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/acme/acmetest"
	"starling.dev/starling/feature/sites/acme/internal/dns01"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/test/dnstest"
)

func TestAWildcardAndItsApexByRFC2136(t *testing.T) {
	server := dnstest.Start(t, map[string]string{"a.test": "_acme-challenge.x.y CNAME proofs"})
	w := newWorld(t, acmetest.Config{Resolver: string(server)}, "a.test", "*.a.test", "www.a.test", "x.y.a.test", "foreign.test")
	w.want.DNS = host.DNSChallenge{Provider: host.DNSRFC2136, Secret: "dns", Server: string(server), Resolvers: []string{string(server)}}
	w.secret.Store("keyName", dnstest.KeyName)
	if err := w.fails("the value key of "); api.CodeOf(err) != api.ValueMissing || w.sent("/") > 0 {
		t.Errorf("%v, after %q", err, w.requests)
	}
	w.secret.Store("key", "d3Jvbmc=")
	w.fails("BADSIG")

	w.secret.Store("key", dnstest.Key+"\n")
	w.expect("with the key", "issued *.a.test a.test x.y.a.test, failing foreign.test")
	if left := append(server.TXT(t, "_acme-challenge.a.test"), server.TXT(t, "proofs.a.test")...); len(left) > 0 {
		t.Errorf("the zone still has %q", left)
	}
	w.want.Hosts = w.want.Hosts[:4]
	w.expect("without the foreign host", "idle")
}

func TestAWebhookThatCannotCleanUpIsReported(t *testing.T) {
	server := dnstest.Start(t, map[string]string{"a.test": ""})
	key, _ := base64.StdEncoding.DecodeString(dnstest.Key)
	zone := dns01.RFC2136{Server: string(server), Key: dns01.TSIG{Name: dnstest.KeyName, Key: key}}
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var record struct{ FQDN, Value string }
		_, password, _ := r.BasicAuth()
		if r.URL.Path != "/present" || password != "p" || json.NewDecoder(r.Body).Decode(&record) != nil ||
			zone.Add(r.Context(), dns01.Record{Name: record.FQDN, Value: record.Value, Zone: "a.test."}) != nil {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer hook.Close()

	w := newWorld(t, acmetest.Config{Resolver: string(server)}, "*.a.test")
	w.want.DNS = host.DNSChallenge{Provider: host.DNSWebhook, Secret: "dns", Server: hook.URL, Resolvers: []string{string(server)}}
	w.secret.Store("username", "u")
	w.secret.Store("password", "p")
	w.expect("at first", "issued *.a.test")
	if short := w.expect("later", "idle"); short == nil || !strings.HasPrefix(short.Leftover, "remove the TXT record _acme-challenge.a.test") {
		t.Errorf("the shortfall is %+v", short)
	}
	w.age = 2 * day
	if short := w.expect("after two days", "idle"); short != nil {
		t.Errorf("the shortfall is %+v", short)
	}
}

func TestRecordsAreRemovedIfTheAuthorityRefusesThem(t *testing.T) {
	zones := map[string]string{"a.test": ""}
	inner, outer := dnstest.Start(t, zones), dnstest.Start(t, zones)
	w := newWorld(t, acmetest.Config{Resolver: string(outer)}, "a.test")
	w.want.DNS = host.DNSChallenge{Provider: host.DNSRFC2136, Secret: "dns", Server: string(inner), Resolvers: []string{string(inner)}}
	w.secret.Store("keyName", dnstest.KeyName)
	w.secret.Store("key", dnstest.Key)
	w.fails("the authority answers: ")
	if left := inner.TXT(t, "_acme-challenge.a.test"); len(left) > 0 {
		t.Errorf("the zone still has %q", left)
	}
}
