//go:build system

package e2e

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"

	"starling.dev/starling/feature/sites/acme/acmetest"
	"starling.dev/starling/sched"
	"starling.dev/starling/test/dnstest"
)

// The DNS server and the authority listen on the loopback of the machine that orders.
func TestAWildcardCertificateByDNS(t *testing.T) {
	c, all := need(t), []string{"m1", "m2", "m3"}
	n := 1 + slices.Index(all, sched.Executor("site/wild", all))
	within := func(f func() error) error { return c.lab.Within(n, f) }

	zones := dnstest.StartWithin(t, within, map[string]string{"wild.test": ""})
	const hmacKey = "dGhlIHNlY3JldCBrZXkgb2YgdGhlIGV4dGVybmFsIGFjY291bnQh"
	authority := acmetest.NewWith(t, acmetest.Config{Resolver: relayInto(t, within, string(zones)), KeyID: "kid", HMACKey: hmacKey})
	server, trust := httptest.NewUnstartedServer(authority), filepath.Join(t.TempDir(), "root.pem")
	check(t, server.Listener.Close())
	check(t, within(func() (err error) {
		server.Listener, err = net.Listen("tcp", "127.0.0.1:0")
		return err
	}))
	server.StartTLS()
	t.Cleanup(server.Close)
	writeFile(t, trust, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))

	c.remove(t, "site/wild", "service/wild", "secret/wild", "secret/wild-acme")
	c.apply(t, 1, "alice", fmt.Sprintf(`{kind: Service, name: wild, spec: {select: {app: wild}, ports: {http: {port: 80}}}}
---
{kind: Site, name: wild, spec: {hosts: [wild.test, "*.wild.test", stale.test], to: "wild:http", tls: {acme: {
  email: a@example.com, directory: "%s/directory", trust: %q, eabSecret: wild,
  dns: {provider: rfc2136, secret: wild, server: "%[3]s", resolvers: ["%[3]s"]}}}}}`, server.URL, trust, zones))
	c.awaitText(t, 1, "site/wild", whyOnly(`^blocked: .*the value keyID of secret/wild, which does not exist.*peer secret set`))

	c.apply(t, 1, "alice", fmt.Sprintf(`{kind: Secret, name: wild, spec: {values: {keyID: kid, hmacKey: %q, keyName: %q, key: %q}}}`,
		hmacKey, dnstest.KeyName, dnstest.Key))
	c.awaitText(t, 1, "site/wild", whyOnly(`no new certificate for stale.test: .*REFUSED.*is converged`))
	for m := 1; m <= machines; m++ {
		client := clientAt(func(f func() error) error { return c.lab.Within(m, f) }, netip.AddrPortFrom(c.lab.Address(m), 443))
		client.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: authority.Roots}
		for _, host := range []string{"wild.test", "any.wild.test"} {
			until(t, fmt.Sprintf("m%d has a certificate for %s", m, host), func() bool {
				answer, err := client.Get("https://" + host)
				return err == nil && answer.Body.Close() == nil
			})
		}
	}
	if authority.Orders.Load() != 2 {
		t.Errorf("%d orders; want one for all hosts, and one without the stale host", authority.Orders.Load())
	}
}

// relayInto returns a local address whose connections lead to an address in another network namespace.
func relayInto(t *testing.T, within func(func() error) error, address string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	relayFrom(t, l, within, address)
	return l.Addr().String()
}

// relayFrom leads the connections of a listener to an address, in the network namespace in which within calls its argument.
func relayFrom(t *testing.T, l net.Listener, within func(func() error) error, address string) {
	t.Cleanup(func() { l.Close() })

	go func() {
		for from, err := l.Accept(); err == nil; from, err = l.Accept() {
			var to net.Conn
			if within(func() (err error) { to, err = net.Dial("tcp", address); return err }) != nil {
				from.Close()
				continue
			}
			go func() { io.Copy(to, from); to.Close() }()
			go func() { io.Copy(from, to); from.Close() }()
		}
	}()
}
