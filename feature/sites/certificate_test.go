package sites

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"math/big"
	"strings"
	"testing"
	"time"
)

// newCertificate returns a self-signed certificate with its key, and a configuration that trusts it.
func newCertificate(t *testing.T, host string) (string, *tls.Config) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: host}, DNSNames: []string{host},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw})
	pool.AppendCertsFromPEM(certificate)
	return string(certificate) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})), &tls.Config{RootCAs: pool}
}

// A CDN that redirects all requests to HTTPS accepts any certificate of the site, or it could never pass a challenge on.
func TestAChallengeArrivesByHTTPSBeforeTheFirstCertificate(t *testing.T) {
	w := newWorld(t, nil)
	s := named("a", []string{"shop.example"}, to("/", "web"))
	s.TLS = TLS{Secret: "shop", ACME: true, Thumbprint: "account"}
	w.serve(s)

	get := func(trust *tls.Config) string {
		answer, err := w.client(trust).Get("https://shop.example/.well-known/acme-challenge/token")
		if err != nil {
			return err.Error()
		}
		defer answer.Body.Close()
		raw, _ := io.ReadAll(answer.Body)
		return string(raw)
	}
	if got := get(&tls.Config{InsecureSkipVerify: true}); got != "token.account" {
		t.Errorf("a CDN gets %q, want the answer to the challenge", got)
	}
	if got := get(&tls.Config{}); !strings.Contains(got, "failed to verify certificate") {
		t.Errorf("a browser gets %q, want a certificate that it refuses", got)
	}
	if got := w.server.Failures(); len(got) != 1 {
		t.Errorf("the sites without a certificate are %v, want this one", got)
	}

	var trust *tls.Config
	s.TLS.PEM, trust = newCertificate(t, "shop.example")
	w.serve(s)
	if got := get(trust); got != "token.account" {
		t.Errorf("with the first certificate, a browser gets %q", got)
	}
}

func TestThePlaceholderIsTheLastResortOfSitesThatOrderACertificate(t *testing.T) {
	w := newWorld(t, nil)
	connect := func(host string, trust *tls.Config) error {
		answer, err := w.client(trust).Get("https://" + host + "/.well-known/acme-challenge/token")
		if err == nil {
			answer.Body.Close()
		}
		return err
	}
	shop, other := named("a", []string{"shop.a.example"}, to("/", "web")), named("b", []string{"b.example"}, to("/", "web"))
	shop.TLS, other.TLS = TLS{Secret: "shop", ACME: true, Thumbprint: "account"}, TLS{Secret: "missing", Thumbprint: "account"}

	for host, isDefault := range map[string]bool{"*.a.example": false, "c.example": true} {
		covering := named("c", []string{host}, to("/", "web"))
		certificate, trust := newCertificate(t, "*.a.example")
		covering.TLS = TLS{Secret: "covering", PEM: certificate, Default: isDefault}
		w.serve(shop, other, covering)

		if err := connect("shop.a.example", trust); err != nil {
			t.Errorf("beside the site of %s, a browser gets %v, want that site's certificate", host, err)
		}
		if err := connect("b.example", &tls.Config{InsecureSkipVerify: true}); err == nil {
			t.Error("a site whose secret is missing completes the handshake, want no certificate")
		}
	}
}
