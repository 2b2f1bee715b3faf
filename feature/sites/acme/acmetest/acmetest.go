// Package acmetest runs Pebble, the certificate authority that Let's Encrypt makes for tests.
package acmetest

import (
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// Authority is the handler of a certificate authority, whose directory is at /directory.
type Authority struct {
	// Roots verifies the certificates that it issues. They are valid for 90 days.
	Roots *x509.CertPool
	// Orders counts the orders, including those that fail.
	Orders atomic.Int64
	front  http.Handler
	store  *db.MemoryStore
}

// Config has the options of an authority. All are optional.
type Config struct {
	// Challenges gets the requests for port 80.
	Challenges http.Handler
	// Resolver is the address of a DNS server with TCP. Without one, hosts that begin with "nowhere." have no address, and all others do.
	Resolver string
	// KeyID and HMACKey, in base64url, are the external account binding that new accounts then need.
	KeyID, HMACKey string
	// Forbidden is a domain for which the authority refuses orders.
	Forbidden string
}

// New returns an authority that sends its challenges to a handler. Hosts that begin with "nowhere." have no address.
func New(t *testing.T, challenges http.Handler) *Authority {
	return NewWith(t, Config{Challenges: challenges})
}

// NewWith returns an authority with options.
func NewWith(t *testing.T, cfg Config) *Authority {
	if cfg.Resolver == "" {
		cfg.Resolver = names(t)
	}
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	t.Setenv("PEBBLE_AUTHZREUSE", "0")
	hosts := httptest.NewServer(cfg.Challenges)
	t.Cleanup(hosts.Close)
	quiet, store, port := log.New(io.Discard, "", 0), db.NewMemoryStore(), hosts.Listener.Addr().(*net.TCPAddr).Port
	issuer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {ValidityPeriod: 90 * 24 * 3600}})
	validator := va.New(quiet, port, port, false, cfg.Resolver, store)
	front := wfe.New(quiet, store, validator, issuer, []string{"ca.example"}, false, cfg.KeyID != "", 0, 0)
	if cfg.KeyID != "" {
		check(t, store.AddExternalAccountKeyByID(cfg.KeyID, cfg.HMACKey))
	}
	if cfg.Forbidden != "" {
		check(t, store.AddBlockedDomain(cfg.Forbidden))
	}

	a := &Authority{Roots: x509.NewCertPool(), front: front.Handler(), store: store}
	a.Roots.AppendCertsFromPEM(issuer.GetRootCert(0).PEM())
	return a
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// AskRenewal makes the authority suggest the renewal of a certificate in the hour after a time.
func (a *Authority) AskRenewal(t *testing.T, leaf *x509.Certificate, start time.Time) {
	check(t, a.store.SetARIResponse(leaf.SerialNumber, fmt.Sprintf(`{"suggestedWindow": {"start": %q, "end": %q}}`,
		start.Format(time.RFC3339), start.Add(time.Hour).Format(time.RFC3339))))
}

// ServeHTTP implements http.Handler.
func (a *Authority) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/directory":
		r.URL.Path = wfe.DirectoryPath
	case "/order-plz":
		a.Orders.Add(1)
	}
	a.front.ServeHTTP(w, r)
}

// names starts a DNS server that resolves names to 127.0.0.1, and returns its address.
func names(t *testing.T) string {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go dns.ActivateAndServe(l, nil, dns.HandlerFunc(func(w dns.ResponseWriter, m *dns.Msg) {
		answer := new(dns.Msg).SetReply(m)
		if q := m.Question[0]; q.Qtype == dns.TypeA && !strings.HasPrefix(q.Name, "nowhere.") {
			answer.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IPv4(127, 0, 0, 1)}}
		}
		_ = w.WriteMsg(answer) // the order fails then
	}))
	return l.Addr().String()
}
