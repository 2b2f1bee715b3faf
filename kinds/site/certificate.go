package site

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

const stepCertificate = "certificate"

const fieldExpires = "status.expires"

// The problems of the last order. Peers of earlier releases accept a new output of the loop only below groupOrder.
const (
	groupOrder    = "status.loops." + LoopSites
	fieldFailing  = groupOrder + ".failing"  // items are "HOST: REASON"
	fieldRetry    = groupOrder + ".retry"    // when those hosts are retried
	fieldLeftover = groupOrder + ".leftover" // why a DNS record could not be removed
)

// maxFailing bounds the items of fieldFailing.
const maxFailing = 20

// Secret returns the secret with a site's certificate. Its name is empty if the site has only HTTP.
func Secret(site api.Key, f api.Fields) api.Key {
	name := site.Name + "-acme"
	if !f.Has("spec.tls.acme.email") {
		name = f.String("spec.tls.secret")
	} else if api.CheckName(name) != nil { // it is too long
		name = fmt.Sprintf("%.49s-%.4x-acme", name, sha256.Sum256([]byte(name)))
	}
	return secret.Key(site.Namespace, name)
}

// certificate orders and renews a site's certificate. A broken route must not let that expire, so the step doesn't
// require the routes.
func certificate() lifecycle.Step {
	return lifecycle.Step{
		Name:    stepCertificate,
		If:      []string{"spec.tls.acme.email"},
		Where:   lifecycle.OnExecutor,
		Reads:   []string{"spec.hosts", "spec.tls.acme", "ordered"},
		Outputs: []string{fieldExpires, fieldFailing, fieldRetry, fieldLeftover},
		Timeout: 10 * time.Minute,
		Every:   time.Minute,
		Retry:   lifecycle.Retry{Base: 30 * time.Second, Max: 15 * time.Minute}, // unless the failure chooses a longer backoff
		Do:      host.Do(certify),

		FreshBackoff: true,
	}
}

func certify(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	f := in.Fields
	expires, err := h.Certify(ctx, host.Certificate{
		Secret: Secret(in.Key, f), Hosts: f.Strings("spec.hosts"),
		Email: contactOf(f), Directory: f.String("spec.tls.acme.directory"), Trust: f.String("spec.tls.acme.trust"),
		EABSecret: f.String(fieldEABSecret),
		DNS: host.DNSChallenge{
			Provider: f.String(fieldDNSProvider), Secret: f.String(fieldDNSSecret),
			Server: dnsServer(f), Resolvers: f.Strings(fieldDNSResolvers),
		},
	})
	if short, ok := errors.AsType[*host.Shortfall](err); ok {
		return shortOutputs(expires, short), nil
	}
	if err != nil {
		e := &lifecycle.Error{Code: api.CertificateFailed, Message: err.Error()}
		if _, untrusted := errors.AsType[x509.UnknownAuthorityError](err); untrusted {
			e.Message += "; for a private authority, name the file of its root certificate in spec.tls.acme.trust"
		}
		if known, ok := errors.AsType[*api.Error](err); ok {
			e.Code, e.Wait = known.Code, known.Code == api.ValueMissing
		}
		if f.Has("ordered") && in.Previous.Has(fieldExpires) {
			e.Message += "; the last certificate is valid until " + in.Previous.String(fieldExpires)
		}
		if backoff, ok := errors.AsType[*lifecycle.Backoff](err); ok {
			return nil, &lifecycle.Backoff{Err: e, Retry: backoff.Retry, After: backoff.After}
		}
		return nil, e
	}
	return lifecycle.Outputs{fieldExpires: api.Time(expires)}, nil
}

// shortOutputs returns the outputs for a certificate whose order had problems. The site is ready, since its other hosts work.
func shortOutputs(expires time.Time, short *host.Shortfall) lifecycle.Outputs {
	out := lifecycle.Outputs{fieldExpires: api.Time(expires)}
	if short.Leftover != "" {
		out[fieldLeftover] = api.Str(short.Leftover)
	}

	var failing []string
	for _, h := range slices.Sorted(maps.Keys(short.Hosts)) {
		failing = append(failing, h+": "+short.Hosts[h])
	}
	if len(failing) > 0 {
		out[fieldFailing], out[fieldRetry] = api.List(failing[:min(len(failing), maxFailing)]...), api.Time(short.Retry)
	}
	return out
}
