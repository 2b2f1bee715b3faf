//go:build system

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
)

// appPort is the port named app of a pod from appPod.
const appPort = 9000

// appPod returns a pod of the service from appService. It is ready by its own program, and the test serves its port app.
func appPod(name, service string) string {
	return probed(name, serve, `readiness: {http: ":8080/ready", period: 200ms}`) + "  labels: {app: " + service + "}\n"
}

func appService(name string) string {
	return fmt.Sprintf("kind: Service\nname: %s\nspec: {select: {app: %[1]s}, ports: {app: {port: %d}}}\n", name, appPort)
}

// listen opens a port in the pod's network namespace.
func (s seen) listen(t *testing.T, port int) (l net.Listener) {
	t.Helper()
	check(t, s.within(func() (err error) {
		l, err = net.Listen("tcp6", fmt.Sprint(":", port))
		return err
	}))
	return l
}

// serveApp serves the port app of a pod from appPod.
func (s seen) serveApp(t *testing.T, h http.Handler) {
	t.Helper()
	server := &httptest.Server{Listener: s.listen(t, appPort), Config: &http.Server{Handler: h}}
	server.Start()
	t.Cleanup(server.Close)
}

// outsider is a computer on the lab's LAN that is no machine of the cluster. It visits the sites at m1.
type outsider struct {
	within  func(func() error) error
	address netip.Addr
	door    netip.Addr
}

func (c *cluster) outsider(t *testing.T) outsider {
	t.Helper()
	l := c.lan(t)
	check(t, l.Up(t.Context()))
	return outsider{func(f func() error) error { return l.Within(guestNumber, f) }, c.lab.Address(guestNumber), c.lab.Address(1)}
}

func (o outsider) client(port uint16) *http.Client {
	return clientAt(o.within, netip.AddrPortFrom(o.door, port))
}

// exampleCertificate returns a certificate for example.com with its key, in PEM, and a configuration that trusts it.
func exampleCertificate(t *testing.T) (string, *tls.Config) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()

	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	check(t, err)
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))

	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	return text, &tls.Config{RootCAs: roots, ServerName: "example.com"}
}

func (c *cluster) setSecret(t *testing.T, name, key, value string) {
	t.Helper()
	if a := c.ask(t, 1, value, "secret", "set", name, key); a.code != 0 {
		t.Fatalf("set %s of secret/%s: %v", key, name, a)
	}
}
