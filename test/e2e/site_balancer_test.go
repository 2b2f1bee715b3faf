//go:build system

package e2e

import (
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// balancerConfig has HAProxy's ports for visitors, and one that tells how many machines it uses. Its checks of port 80 name no host and
// begin with a PROXY header. Those for port 443 have no header.
const balancerConfig = `
defaults
  mode tcp
  timeout connect 5s
  timeout client 1m
  timeout server 1m
  option httpchk GET /.well-known/starling/health
  default-server check inter 200ms fall 2 rise 1
listen v1
  bind :8001
  server m1 %[1]s:80 send-proxy
  server m2 %[2]s:80 send-proxy
listen v2
  bind :8002
  server m1 %[1]s:80 send-proxy-v2
  server m2 %[2]s:80 send-proxy-v2
listen tls
  bind :8443
  server m1 %[1]s:443 send-proxy-v2 port 80
  server m2 %[2]s:443 send-proxy-v2 port 80
frontend state
  mode http
  bind :8000
  http-request return status 200 content-type text/plain lf-string "%%[nbsrv(v1)] %%[nbsrv(v2)] %%[nbsrv(tls)]"
`

const balancedSites = `{kind: Site, name: balanced, spec: {hosts: [balanced.test], to: "balanced:app",
  trustedProxies: [%[1]s], proxyProtocol: true, healthCheck: {enabled: true}}}
---
{kind: Site, name: balanced-tls, spec: {hosts: [example.com], to: "balanced:app", tls: {secret: balanced},
  trustedProxies: [%[1]s], proxyProtocol: true}}
`

// HAProxy runs on a computer of the LAN, and balances m1 and m2. The visitor is m3.
func TestABalancerKeepsAddressesAndLeavesADrainedMachine(t *testing.T) {
	c := need(t)
	if _, err := exec.LookPath("haproxy"); err != nil {
		t.Skip("haproxy is not installed")
	}

	o := c.outsider(t)
	certificate, trust := exampleCertificate(t)
	c.remove(t, "site/balanced", "site/balanced-tls", "service/balanced", "pod/balanced", "secret/balanced")
	c.setSecret(t, "balanced", "pem", certificate)
	pod := podSpec{name: "balanced", args: serve, require: "node.hostname: m1"}.String() + "  labels: {app: balanced}\n"
	c.apply(t, 1, "alice", join(pod, appService("balanced"), fmt.Sprintf(balancedSites, o.address)))
	c.awaitReady(t, 1, "balanced").serveApp(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Get("X-Forwarded-For"))
	}))

	config := filepath.Join(t.TempDir(), "haproxy.cfg")
	check(t, os.WriteFile(config, fmt.Appendf(nil, balancerConfig, c.lab.Address(1), c.lab.Address(2)), 0o600))
	haproxy := exec.CommandContext(t.Context(), "haproxy", "-db", "-f", config)
	haproxy.Stderr = t.Output()
	check(t, o.within(haproxy.Start))
	t.Cleanup(func() { _ = haproxy.Wait() }) // the context has killed it

	visitor := c.lab.Address(3).String()
	awaitAnswer := func(at netip.Addr, port uint16, url, want string) {
		t.Helper()
		client := clientAt(func(f func() error) error { return c.lab.Within(3, f) }, netip.AddrPortFrom(at, port))
		client.Transport.(*http.Transport).TLSClientConfig = trust
		until(t, fmt.Sprintf("%s at port %d answers %q", url, port, want), func() bool {
			got, err := get(client, url)
			return err == nil && got == want
		})
	}
	awaitAnswer(o.address, 8001, "http://balanced.test/", visitor)
	awaitAnswer(o.address, 8002, "http://balanced.test/", visitor)
	awaitAnswer(o.address, 8443, "https://example.com/", visitor)
	awaitAnswer(o.address, 8000, "http://state/", "2 2 2")
	until(t, "the access log has the visitor", func() bool { return strings.Contains(c.must(t, 1, "logs", "site/balanced"), visitor) })

	c.must(t, 1, "machine", "drain", "m2")
	t.Cleanup(func() { c.must(t, 1, "machine", "resume", "m2") })
	awaitAnswer(o.address, 8000, "http://state/", "1 1 1")
	awaitAnswer(c.lab.Address(2), 80, "http://balanced.test/", visitor)

	c.must(t, 1, "machine", "resume", "m2")
	awaitAnswer(o.address, 8000, "http://state/", "2 2 2")
}
