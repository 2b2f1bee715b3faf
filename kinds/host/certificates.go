package host

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
)

// Certifier is a [Host] that gets certificates from an authority.
type Certifier interface {
	// Certify orders a certificate, unless the secret has one that fits and is not due for renewal. If the error is a
	// [*Shortfall], the secret has a certificate all the same, and expires is set.
	Certify(context.Context, Certificate) (expires time.Time, err error)
}

// Certificate is the desired certificate of a site.
type Certificate struct {
	Secret    api.Key // holds it
	Hosts     []string
	Email     string
	Directory string // the authority's URL
	Trust     string // file with the root certificate of the authority's server; optional
	EABSecret string // the secret with an external account binding, in the namespace of Secret; optional
	DNS       DNSChallenge
}

// DNSChallenge says where the records go that prove control of the hosts. Without a provider, the proof is given on port 80.
type DNSChallenge struct {
	Provider  string   // one of the DNS… constants, or ""
	Secret    string   // has the provider's credentials, in the namespace of the certificate; optional for a webhook
	Server    string   // the webhook's URL, or the server for RFC 2136, with or without a port
	Resolvers []string // addresses, with or without a port; by default the machine's
}

// The providers of a [DNSChallenge].
const (
	DNSCloudflare = "cloudflare"
	DNSRFC2136    = "rfc2136"
	DNSWebhook    = "webhook"
)

// Shortfall lists the problems of an order that has left a site with a usable certificate.
type Shortfall struct {
	// Hosts has the reason for each host that could not be validated.
	Hosts map[string]string
	// Retry is when those hosts are retried.
	Retry time.Time
	// Leftover says which DNS record could not be removed, and why. It may be "".
	Leftover string
}

// Error implements error.
func (s *Shortfall) Error() string {
	if len(s.Hosts) == 0 {
		return s.Leftover
	}
	return "can't validate " + strings.Join(slices.Sorted(maps.Keys(s.Hosts)), ", ")
}

// The names of the values in the secret of a certificate.
const (
	ValuePEM        = "pem"        // the certificate, its chain and its key
	ValueDirectory  = "directory"  // of the authority that issued it
	ValueThumbprint = "thumbprint" // of the account that is ordering the next one, or empty
	ValueAccount    = "account"    // the URL of the account that ordered it
	ValueAttempt    = "attempt"    // the problems of the last order, in JSON, or empty
)
