// Package dnstest runs Knot DNS on loopback, with zones that take signed updates.
package dnstest

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

// The key that may update all zones. Its algorithm is hmac-sha256.
const (
	KeyName = "acme"
	Key     = "c3Rhcmxpbmcgc2lnbnMgdXBkYXRlcyB3aXRoIHRoaXM=" // in base64
)

// Server is the address of a running server, for UDP and TCP.
type Server string

// Start runs a server until the test ends. zones has the records of each zone, in the syntax of a zone file. Each zone gets an SOA
// record, and the name server ns.invalid unless it has one.
func Start(t *testing.T, zones map[string]string) Server {
	return StartWithin(t, func(f func() error) error { return f() }, zones)
}

// StartWithin is like [Start], in the network namespace in which within calls its argument.
func StartWithin(t *testing.T, within func(func() error) error, zones map[string]string) Server {
	program, err := exec.LookPath("knotd")
	if err != nil {
		program = "/usr/sbin/knotd"
	}
	if _, err := os.Stat(program); err != nil {
		t.Skip("knotd is not installed (Debian: knot)")
	}

	dir, err := os.MkdirTemp("", "knot") // that of the test may be too long for the path of a socket
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	var free net.Listener
	check(t, within(func() (err error) {
		free, err = net.Listen("tcp4", "127.0.0.1:0")
		return err
	}))
	check(t, free.Close())

	cmd := exec.Command(program, "-c", configure(t, dir, free.Addr().String(), zones))
	output, err := cmd.StdoutPipe()
	check(t, err)
	cmd.Stderr = cmd.Stdout
	check(t, within(cmd.Start))
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // it reports the signal
	})

	lines, log := bufio.NewScanner(output), ""
	for !strings.Contains(log, "server started") || strings.Count(log, "] loaded, serial") < len(zones) {
		if !lines.Scan() || strings.Contains(lines.Text(), "error:") {
			t.Fatalf("knotd did not start:\n%s%s", log, lines.Text())
		}
		log += lines.Text() + "\n"
	}
	go func() {
		for lines.Scan() {
		}
	}()
	return Server(free.Addr().String())
}

const settingsFile = `server:
  rundir: %[1]s
  listen: %[2]s
  udp-workers: 1
  tcp-workers: 1
log:
  - target: stdout
    any: info
database:
  storage: %[1]s
key:
  - id: ` + KeyName + `
    algorithm: hmac-sha256
    secret: ` + Key + `
acl:
  - id: update
    key: ` + KeyName + `
    action: update
template:
  - id: default
    storage: %[1]s
    acl: update
zone:
`

// configure writes the server's files, and returns the path of its settings.
func configure(t *testing.T, dir, address string, zones map[string]string) string {
	text := fmt.Sprintf(settingsFile, dir, strings.Replace(address, ":", "@", 1))
	for name, records := range zones {
		text += "  - domain: " + name + "\n"
		if !strings.Contains(records, "@ NS") {
			records += "\n@ NS ns.invalid."
		}
		records = "$TTL 60\n@ SOA ns.invalid. admin.invalid. 1 60 60 60 60\n" + records + "\n"
		check(t, os.WriteFile(filepath.Join(dir, name+".zone"), []byte(records), 0o600))
	}

	path := filepath.Join(dir, "knot.conf")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// TXT returns the sorted values at a name.
func (s Server) TXT(t *testing.T, name string) (values []string) {
	t.Helper()
	for _, record := range s.ask(t, name, dns.TypeTXT) {
		if txt, ok := record.(*dns.TXT); ok {
			values = append(values, strings.Join(txt.Txt, ""))
		}
	}
	slices.Sort(values)
	return values
}

// Addresses returns the sorted addresses in the A and AAAA records that a client gets for a name.
func (s Server) Addresses(t *testing.T, name string) (addresses []string) {
	t.Helper()
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		for _, record := range s.ask(t, name, kind) {
			if record.Header().Rrtype == kind {
				addresses = append(addresses, dns.Field(record, 1))
			}
		}
	}
	slices.Sort(addresses)
	return addresses
}

func (s Server) ask(t *testing.T, name string, kind uint16) []dns.RR {
	t.Helper()
	answer, _, err := (&dns.Client{Net: "tcp"}).Exchange(new(dns.Msg).SetQuestion(dns.Fqdn(name), kind), string(s))
	check(t, err)
	return answer.Answer
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
