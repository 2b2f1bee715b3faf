//go:build system

package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/peer/identity"
)

const bank = `kind: Secret
namespace: bank
name: safe
spec: {generate: {code: 32}}
---
kind: Pod
namespace: bank
name: teller
spec:
  volumes: {ledger: {size: 64Mi}}
  containers:
    app:
      image: localhost/hello:1
      args: [--listen, "[::]:8080"]
      ports: {http: 8080}
      env: {CODE: "${secret/safe:code}"}
      mounts: {ledger: {path: /data}}
---
kind: Deployment
namespace: bank
name: front
spec: {containers: {app: {image: "localhost/hello:1", args: [--listen, "[::]:8080"], ports: {http: 8080}}}}
---
kind: Site
namespace: bank
name: www
spec: {hosts: [bank.example.com], to: "front:http"}
`

func bankOn(machines string) string {
	return "{kind: Namespace, name: bank, spec: {machines: {" + machines + "}}}\n"
}

// m3 is a member. The namespace moves onto it, and off it again.
func TestNamespaceKeepsToItsMachines(t *testing.T) {
	c, dir := newLab(t, built.peer, 3)
	check(t, c.command(t.Context(), "lab", "up", "--name", labName, "--nodes", "3", "--members", "1"))
	c.reopen(t)
	c.boot(t)
	values := func(n int) int {
		files, _ := filepath.Glob(filepath.Join(dir, fmt.Sprint(n), "data/secrets/bank_*"))
		return len(files)
	}
	serves := func(n int) bool {
		client := clientAt(func(f func() error) error { return c.lab.Within(1, f) }, netip.AddrPortFrom(c.lab.Address(n), 80))
		defer client.CloseIdleConnections()
		_, err := get(client, "http://bank.example.com/")
		return err == nil
	}

	applied := c.apply(t, 1, "alice", join(bankOn("managersOnly: true"), bank))
	if strings.Contains(applied.String(), "not yet") {
		t.Errorf("the write waits for the member: %v", applied)
	}
	home := c.awaitReady(t, 3, "pod/bank/teller").status("machine")
	c.must(t, 2, "secret", "check", "bank/safe")
	until(t, "a manager serves the site", func() bool { return serves(2) })
	if home == "m3" || values(1) != 1 || values(2) != 1 || values(3) != 0 || serves(3) {
		t.Errorf("the pod is on %s, the machines have %d, %d and %d values; or m3 serves the site", home, values(1), values(2), values(3))
	}
	if _, err := c.fetchAsMember(t, dir); !strings.Contains(fmt.Sprint(err), "the member m3 may not have the values") {
		t.Errorf("the member's own request: %v", err)
	}
	c.must(t, 1, "why", "site/bank/www")

	c.must(t, 1, "machine", "label", "m3", "zone=eu")
	inEurope := bankOn("require: {zone: eu}")
	says(t, c.ask(t, 1, inEurope, "plan", "-f", "-").String(), "pod/bank/teller has to leave "+home, "m3 gets the secrets", "teller-ledger")
	c.apply(t, 1, "alice", inEurope)
	pod := c.await(t, 1, "pod/bank/teller", "on m3", func(s seen) bool { return s.ready() && s.status("machine") == "m3" })
	code := strings.TrimSpace(c.must(t, 1, "secret", "reveal", "bank/safe", "code"))
	until(t, "the member has the secret and the site", func() bool { return strings.Contains(pod.sees("environ"), code) && serves(3) })
	if fetched, err := c.fetchAsMember(t, dir); fetched != 1 {
		t.Errorf("the member's own request gets %d values: %v", fetched, err)
	}
	refuses(t, c.ask(t, 1, "", "volume", "move", "bank/teller-ledger", "m1"), "m1 is ruled out by namespace/bank")

	c.must(t, 1, "machine", "label", "m2", "zone=eu")
	c.must(t, 1, "machine", "label", "m3", "zone=us")
	c.await(t, 1, "pod/bank/teller", "on m2", func(s seen) bool { return s.ready() && s.status("machine") == "m2" })
	until(t, "the member has erased the secret, and dropped the site", func() bool { return values(3) == 0 && !serves(3) })

	said := c.ask(t, 1, "", "machine", "remove", "m3", "--yes").String()
	if says(t, said, "exit code 0", "machine/m3 removed"); strings.Contains(said, "secret/bank") {
		t.Errorf("the removal lists a secret that the member doesn't have: %s", said)
	}
}

// fetchAsMember asks m2 for the value of the bank's secret with the key of m3, and returns the number of values in the answer.
func (c *cluster) fetchAsMember(t *testing.T, dir string) (int, error) {
	t.Helper()
	key, err := identity.LoadKey(filepath.Join(dir, "3/data/machine.key"))
	check(t, err)
	certificate, err := identity.Certificate(key)
	check(t, err)

	config := &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{identity.ALPNAPI}, InsecureSkipVerify: true}
	transport := &http.Transport{
		ForceAttemptHTTP2: true,
		TLSClientConfig:   config,
		DialContext: func(ctx context.Context, _, _ string) (conn net.Conn, err error) {
			err = c.lab.Within(3, func() (err error) {
				conn, err = new(net.Dialer).DialContext(ctx, "tcp", netip.AddrPortFrom(c.lab.Address(2), 7947).String())
				return err
			})
			return conn, err
		},
	}
	defer transport.CloseIdleConnections()

	secret := c.current(t, 3, "secret/bank/safe").GetObject()
	check(t, c.lab.Stop(3)) // m2 accepts a key from one program at a time
	defer func() { check(t, c.lab.Start(t.Context(), 3)) }()
	until(t, "m3 is disconnected", func() bool {
		got, _ := c.lab.Client(2).Machines(t.Context(), &apiv1.MachinesRequest{})
		return slices.ContainsFunc(got.GetMachines(), func(m *apiv1.MachineInfo) bool { return m.GetName() == "m3" && !m.GetConnected() })
	})

	req := &apiv1.ExportSecretRequest{Key: secret.GetKey(), Refs: []string{api.Fields(secret.GetFields()).String("spec.values.code")}}
	got, err := server.NewMemberClient(&http.Client{Timeout: patience, Transport: transport}, "m2").ExportSecret(t.Context(), req)
	return len(got.GetSalted()), err
}
