package host

import (
	"context"
	"time"

	"starling.dev/starling/api"
)

// Certifier is a [Host] that gets certificates from an authority.
type Certifier interface {
	// Certify orders a certificate, unless the secret has one that fits and is not due for renewal.
	Certify(context.Context, Certificate) (expires time.Time, err error)
}

// Certificate is the desired certificate of a site.
type Certificate struct {
	Secret    api.Key // holds it
	Hosts     []string
	Email     string
	Directory string // the authority's URL
	Trust     string // file with the root certificate of the authority's server; optional
}

// The names of the values in the secret of a certificate.
const (
	ValuePEM        = "pem"        // the certificate, its chain and its key
	ValueDirectory  = "directory"  // of the authority that issued it
	ValueThumbprint = "thumbprint" // of the account that is ordering the next one, or empty
)
