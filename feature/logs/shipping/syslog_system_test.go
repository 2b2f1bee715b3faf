//go:build system

package shipping

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"starling.dev/starling/feature/logs/logtest"
	"starling.dev/starling/lifecycle/finding"
)

// rsyslogInputs has the configuration of rsyslog for each scheme.
var rsyslogInputs = map[string]string{
	"udp": `module(load="imudp") input(type="imudp" address="127.0.0.1" port="PORT")`,
	"tcp": `module(load="imtcp") input(type="imtcp" address="127.0.0.1" port="PORT")`,
	"tls": `global(defaultNetstreamDriverCAFile="DIR/ca" defaultNetstreamDriverCertFile="DIR/ca" defaultNetstreamDriverKeyFile="DIR/key")
module(load="imtcp" streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="anon")
input(type="imtcp" address="127.0.0.1" port="PORT")`,
}

const rsyslogOutput = `
template(name="fields" type="string"
  string="%protocol-version%|%pri-text%|%timereported:::date-rfc3339%|%hostname%|%app-name%|%procid%|%msgid%|%msg%\n")
if $inputname != "rsyslogd" then action(type="omfile" file="DIR/out" template="fields")
`

// writeCertificate writes a certificate for the loopback address and its key, and returns the former.
func writeCertificate(t *testing.T, dir string) string {
	server := httptest.NewTLSServer(nil)
	defer server.Close()

	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	check(t, err)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	check(t, os.WriteFile(filepath.Join(dir, "ca"), ca, 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	return string(ca)
}

func freePort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	return fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
}

// textsAfter checks that each stored line has the head and whole characters, and returns the rest of each.
func textsAfter(t *testing.T, head, stored string) (texts []string) {
	for line := range strings.Lines(stored) {
		text, ok := strings.CutPrefix(line, head)
		if !ok || !utf8.ValidString(text) {
			t.Errorf("rsyslog has stored %.200q", line)
		}
		texts = append(texts, strings.TrimSuffix(text, "\n"))
	}
	return texts
}

func TestRsyslogGetsTheLinesThatWaitedForIt(t *testing.T) {
	const program = "/usr/sbin/rsyslogd"
	if _, err := os.Stat(program); err != nil {
		t.Skip("rsyslog is not installed; run scripts/packages test")
	}

	for scheme, input := range rsyslogInputs {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			m, dir, port, at := logtest.New(t, 1<<20), t.TempDir(), freePort(t), time.Now()
			config := strings.NewReplacer("DIR", dir, "PORT", port).Replace(input + rsyslogOutput)
			check(t, os.WriteFile(filepath.Join(dir, "conf"), []byte(config), 0o600))

			long := strings.Repeat("€€ <14>1 2020-01-01T00:00:00Z forged sshd - - - x", 400)
			m.Write("web-0", 1, 1, logtest.Line(at, "12 [first] <line>"), logtest.Line(at, long), logtest.Line(at, "second"))
			s, _ := ship(t, m, map[string]string{"syslog": scheme + "://127.0.0.1:" + port, "ca.crt": writeCertificate(t, dir)})
			awaitFinding(t, s, finding.LogShippingFailed, "connection refused")

			rsyslog := exec.CommandContext(t.Context(), program, "-n", "-f", filepath.Join(dir, "conf"), "-i", "NONE")
			check(t, rsyslog.Start())
			t.Cleanup(func() { _ = rsyslog.Wait() })

			var got []byte
			until(t, "rsyslog has the lines", func() bool {
				got, _ = os.ReadFile(filepath.Join(dir, "out"))
				return strings.HasSuffix(string(got), "second\n")
			})
			head := "1|user.info|" + at.UTC().Format("2006-01-02T15:04:05.000000Z") + "|m1|web|shop/web-0/app|stdout|"
			texts := textsAfter(t, head, string(got))
			if len(texts) != 5 || texts[0] != "12 [first] <line>" || strings.Join(texts[1:4], "") != long || texts[4] != "second" {
				t.Errorf("got %d messages: %.200q", len(texts), texts)
			}
			until(t, "the finding has ended", func() bool { return findingOf(t, s, finding.LogShippingFailed).Code == "" })
		})
	}
}
