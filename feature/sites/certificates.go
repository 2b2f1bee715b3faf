package sites

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"starling.dev/starling/api"
)

// given holds the certificates from secrets, by site.
type given map[api.Key]givenCertificate

type givenCertificate struct {
	pem   string
	valid *tls.Certificate // the last one that could be read
	err   error            // of pem
	// placeholder is set while a site awaits its first certificate from an authority.
	placeholder *tls.Certificate
}

// update returns the certificates of the sites. A site whose new certificate is missing or broken keeps the old one.
func (g given) update(sites []Site) given {
	next := given{}
	for _, s := range sites {
		c, known := g[s.Key]
		if s.TLS.Secret == "" {
			continue
		}
		if !known || c.pem != s.TLS.PEM {
			pair, err := tls.X509KeyPair([]byte(s.TLS.PEM), []byte(s.TLS.PEM))
			if c.pem, c.err = s.TLS.PEM, err; err == nil {
				c.valid = &pair
			}
		}
		if c.valid != nil || !s.TLS.ACME {
			c.placeholder = nil
		} else if c.placeholder == nil {
			c.placeholder = placeholder()
		}
		next[s.Key] = c
	}
	return next
}

// placeholder returns a self-signed certificate for a site that awaits its first. No browser accepts it. But a CDN may, and some send
// the authority's challenge only to the port for HTTPS. Without a source of randomness, it returns nil.
func placeholder() *tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil
	}

	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "Starling: this site has no certificate yet"},
		NotBefore: time.Now().AddDate(0, 0, -1), NotAfter: time.Now().AddDate(1, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil
	}
	return &tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: key}
}

// nameOf returns the host that a client names, or "".
func nameOf(hello *tls.ClientHelloInfo) string {
	return strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
}

// certificate returns the certificate for the host that a client names. Load balancers and their health checks often name none.
func (s *Server) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	host, sites := nameOf(hello), s.handler.table.Load()
	site, ok := sites.site(host)
	if !ok {
		s.handler.recordUnknown(host)
	}
	if !site.TLS.On() && sites.fallback != nil && (host == "" || sites.fallback.TLS.Default) {
		site, ok = *sites.fallback, true
	}
	if !ok || !site.TLS.On() {
		return nil, fmt.Errorf("no site with a certificate has the host %q", host)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.given.choose(hello, sites, site), nil
}

// choose returns the certificate of a site. If it has none, that of the wildcard site or the default one may cover the host. The
// placeholder comes last. The result may be nil.
func (g given) choose(hello *tls.ClientHelloInfo, sites *table, site Site) *tls.Certificate {
	own := g[site.Key]
	if own.valid != nil {
		return own.valid
	}

	_, domain, _ := strings.Cut(nameOf(hello), ".")
	wildcard := sites.byHost["*."+domain]
	for _, other := range []*Site{&wildcard, sites.any, sites.fallback} {
		if other == nil {
			continue
		}
		if c := g[other.Key].valid; c != nil && hello.SupportsCertificate(c) == nil {
			return c
		}
	}
	return own.placeholder
}

var challengePath = regexp.MustCompile(`^/\.well-known/acme-challenge/([\w-]+)$`)

// challenge answers the HTTP challenge of a certificate authority (RFC 8555, section 8.3), and reports whether the
// request was one. The answer is valid only for the account with the thumbprint, so any token can have it.
func (t TLS) challenge(w http.ResponseWriter, r *http.Request) bool {
	if t.Thumbprint == "" {
		return false
	}
	token := challengePath.FindStringSubmatch(r.URL.Path)
	if token != nil {
		w.Header().Set("Content-Type", "text/plain")
		fmt.Fprintf(w, "%s.%s", token[1], t.Thumbprint)
	}
	return token != nil
}
