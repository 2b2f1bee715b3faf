//go:build system

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/sim/lab"
)

// These parts of TestMembers play a member that breaks the rules. By then, m2 is the only manager.

func (c *cluster) peerAddress(n int) string {
	return netip.AddrPortFrom(c.lab.Address(n), gossip.DefaultStreamPort).String()
}

func (c *cluster) dialPeer(ctx context.Context, from, to int) (conn net.Conn, err error) {
	err = c.lab.Within(from, func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "tcp", c.peerAddress(to))
		return err
	})
	return conn, err
}

// instanceOf returns the number of machine n's running peer. With another number, a connection would be refused as a clone's.
func (c *cluster) instanceOf(t *testing.T, n int) uint64 {
	t.Helper()
	key, err := identity.NewKey(rand.Reader)
	check(t, err)
	config, err := identity.JoinConfig(key)
	check(t, err)
	raw, err := c.dialPeer(t.Context(), 2, n)
	check(t, err)

	conn := tls.Client(raw, config)
	defer conn.Close()
	check(t, conn.HandshakeContext(t.Context()))
	return identity.PeerInstance(conn.ConnectionState())
}

// clientWithKeyOf returns a client that calls m2 from machine n, with that machine's key.
func (c *cluster) clientWithKeyOf(t *testing.T, dir string, n int) *http.Client {
	t.Helper()
	key, err := identity.LoadKey(filepath.Join(dir, fmt.Sprint(n), "data/machine.key"))
	check(t, err)
	certificate, err := identity.InstanceCertificate(key, c.instanceOf(t, n))
	check(t, err)

	config := &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{identity.ALPNAPI}, InsecureSkipVerify: true}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return c.dialPeer(ctx, n, 2) }
	transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: config, DialContext: dial}
	client := &http.Client{Timeout: patience, Transport: transport}
	t.Cleanup(client.CloseIdleConnections)
	return client
}

// postEmpty sends an empty message in the Connect protocol, and returns the answer's body.
func postEmpty(t *testing.T, client *http.Client, procedure string, stream bool) string {
	t.Helper()
	contentType, body := "application/proto", []byte{}
	if stream {
		contentType, body = "application/connect+proto", make([]byte, 5) // an envelope without content
	}

	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://m2"+procedure, bytes.NewReader(body))
	check(t, err)
	req.Header.Set("Content-Type", contentType)
	res, err := client.Do(req)
	check(t, err)
	defer res.Body.Close()
	answer, _ := io.ReadAll(res.Body) // a handler may reset its stream, but the gate never does
	return string(answer)
}

func memberCallsEverything(t *testing.T, c *cluster, dir string) {
	methods := apiv1.File_starling_proto.Services().ByName("Starling").Methods()
	for _, n := range []int{3, 4} { // a former manager, and a member from the start
		client := c.clientWithKeyOf(t, dir, n)
		for i := range methods.Len() {
			m := methods.Get(i)
			procedure := "/" + apiv1connect.StarlingName + "/" + string(m.Name())
			answer := postEmpty(t, client, procedure, m.IsStreamingClient() || m.IsStreamingServer())

			refusal := auth.Check(auth.Member, procedure)
			if refusal != nil && !strings.Contains(answer, refusal.Error()) {
				t.Errorf("m%d is not refused %s: %q", n, m.Name(), answer)
			}
			if refusal == nil && strings.Contains(answer, "only possible") {
				t.Errorf("m%d is refused %s: %q", n, m.Name(), answer)
			}
		}
	}
}

// rogueEdits turn the program into one that skips its own checks, and reports the values of some variables as facts.
var rogueEdits = []struct{ file, old, new string }{
	{"daemon/server/ranks.go", "return self.Member", "return self.Member && false"},
	{"peer/writes.go", `"change the cluster"); fault != nil`, `"change the cluster"); fault != nil && false`},
	{"peer/identity/manage.go", `preview(l.place(rec)); why != ""`, `preview(l.place(rec)); why != "" && false`},
	{"daemon/machine/facts.go", "m.Address = a.String()", `m.Address = os.Getenv("ROGUE_ADDRESS")`},
	{"kinds/machine/wireguard.go", `"strconv"`, `"os"; "strconv"`},
	{"kinds/machine/wireguard.go", "api.Str(end.Key)", `api.Str(os.Getenv("ROGUE_KEY"))`},
}

// compileRogue builds the program with rogueEdits.
func compileRogue(ctx context.Context, program string) error {
	dir, err := os.MkdirTemp("", "starling-rogue-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	overlay, err := writeRogueOverlay(dir)
	if err != nil {
		return err
	}
	return goBuild(ctx, "-ldflags", "-s -w", "-overlay", overlay, "-o", program)
}

// writeRogueOverlay writes the edited sources into a directory, and returns the file that names them for go build.
func writeRogueOverlay(dir string) (file string, err error) {
	replaced := map[string]string{}
	for i, edit := range rogueEdits {
		original, err := filepath.Abs(filepath.Join("../..", edit.file))
		if err != nil {
			return "", err
		}
		source, err := os.ReadFile(cmp.Or(replaced[original], original))
		if err != nil {
			return "", err
		}
		if strings.Count(string(source), edit.old) != 1 {
			return "", fmt.Errorf("%s no longer has %q once; adjust rogueEdits", edit.file, edit.old)
		}

		replaced[original] = filepath.Join(dir, fmt.Sprint(i, ".go"))
		edited := strings.Replace(string(source), edit.old, edit.new, 1)
		if err := os.WriteFile(replaced[original], []byte(edited), 0o600); err != nil {
			return "", err
		}
	}

	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		return "", err
	}
	file = filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, overlay, 0o600)
}

// reportsOfRogue returns which of m4's reports machine n has.
func reportsOfRogue(t *testing.T, c *cluster, n int) [2]uint64 {
	s := c.current(t, n, "machine/m4")
	return [2]uint64{s.step("inventory").GetAttempt(), s.step("wireguard").GetAttempt()}
}

// restartRogue restarts m4 with the rogue program, and waits until m2 has its reports.
func restartRogue(t *testing.T, c *cluster, program, address, key string) {
	t.Helper()
	t.Setenv("ROGUE_ADDRESS", address)
	t.Setenv("ROGUE_KEY", key)
	rogue, err := lab.Open(lab.Config{Name: labName, Program: program})
	check(t, err)
	check(t, rogue.Stop(4))

	before := reportsOfRogue(t, c, 2)

	ctx, cancel := context.WithCancel(t.Context())
	cancel() // it may never become ready, so don't wait for that
	_ = rogue.Start(ctx, 4)
	until(t, "m2 has the reports of m4", func() bool { return reportsOfRogue(t, c, 2) != before })
}

// awaitTunnel waits until the tunnel from machine n to another one works.
func (c *cluster) awaitTunnel(t *testing.T, n int, to string) {
	t.Helper()
	until(t, "the tunnel to "+to+" works", func() bool {
		got, err := c.lab.Client(n).Tunnels(t.Context(), &apiv1.TunnelsRequest{})
		return err == nil && slices.ContainsFunc(got.GetTunnels(), func(u *apiv1.Tunnel) bool { return u.GetMachine() == to && u.GetWorks() })
	})
}

func memberWritesEverything(t *testing.T, c *cluster, _ string) {
	program := filepath.Join(built.dir, "rogue")
	check(t, compileRogue(t.Context(), program))
	own, manager := c.current(t, 2, "machine/m4"), c.current(t, 2, "machine/m2")
	address, key := own.status("address"), own.status("wireguard.key")
	before := c.processes(t)

	restartRogue(t, c, program, "not an address", key)
	c.apply(t, 4, "mallory", keeper("planted", "type: directory"))
	for _, command := range []string{"machine label m4 place=office", "delete pod/client", "scale deployment/edge 0"} {
		c.must(t, 4, strings.Fields(command)...)
	}
	until(t, "another machine has the member's entries", func() bool {
		health, err := c.lab.Client(4).Health(t.Context(), &apiv1.HealthRequest{})
		return err == nil && health.GetChecks()["log"].GetFault() == ""
	})

	token := c.invite(t, 4)
	until(t, "the manager knows the member's invitation, and refuses it", func() (refused bool) {
		check(t, c.lab.Within(4, func() error {
			a := c.program(t, "", "join", c.peerAddress(2), "--token="+token, "--no-run",
				"--name=friend", "--data="+t.TempDir())
			refused = a.code != 0 && strings.Contains(a.err, "is not a manager")
			return nil
		}))
		return refused
	})

	for _, lie := range [][2]string{ // the lab's LAN leads nowhere, so no packet reaches these addresses
		{"0.0.0.0", key},
		{"ff02::1", strings.Repeat("A", 43) + "="},
		{"fe80::1%nowhere", key},
		{"2001:db8::1", key},
		{"198.51.100.1", ""},
		{c.lab.AddressIPv6(2).String(), ""},
		{manager.status("address"), manager.status("wireguard.key")},
		{address, c.current(t, 2, "machine/m3").status("wireguard.key")},
		{address, "not a key"},
	} {
		t.Logf("m4 reports the address %q and the key %q", lie[0], lie[1])
		restartRogue(t, c, program, lie[0], lie[1])
		for _, n := range []int{2, 3} {
			until(t, "the report has spread", func() bool { return reportsOfRogue(t, c, n) == reportsOfRogue(t, c, 2) })
			c.awaitReady(t, n, "machine/"+lab.Name(n))
		}
		c.awaitEdgeAnswers(t)
		c.awaitTunnel(t, 2, "m3")
	}

	refuses(t, c.ask(t, 2, "", "get", "pod/planted"), "does not exist")
	if labels := c.machineInfo(t, 2, "m4").GetLabels(); labels["place"] != "shop" || c.machineInfo(t, 2, "friend") != nil {
		t.Errorf("the member has changed the machines:\n%s", c.must(t, 2, "machine", "ls"))
	}
	if after := c.processes(t); !maps.Equal(before, after) {
		t.Errorf("the containers were %v, and are %v", before, after)
	}
}
