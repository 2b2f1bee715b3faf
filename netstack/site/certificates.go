package site

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"starling.dev/starling/api"
)

// given holds the certificates from secrets, by site.
type given map[api.Key]givenCertificate

type givenCertificate struct {
	pem   string
	valid *tls.Certificate // the last one that could be read
	err   error            // of pem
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
		next[s.Key] = c
	}
	return next
}

// certificate returns the certificate for the host that a client names.
func (s *Server) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	host := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	site, ok := s.handler.table.Load().site(host)
	if !ok || !site.TLS.On() {
		return nil, fmt.Errorf("no site with a certificate has the host %q", host)
	}
	if site.TLS.Secret != "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.given[site.Key].valid, nil // without one, the handshake fails
	}
	if s.acme == nil {
		return nil, errors.New("this machine can't store certificates")
	}
	return s.acme.certificate(hello, site.TLS.ACME)
}
