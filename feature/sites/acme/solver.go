package acme

import (
	"context"
	"fmt"

	protocol "github.com/mholt/acmez/v3/acme"

	"starling.dev/starling/feature/sites/acme/internal/dns01"
	"starling.dev/starling/kinds/host"
)

// solver gives the proofs that the authority asks for.
type solver interface {
	challengeType() string
	// present returns when the authority can check the challenges, of which there is at least one. failed has an entry for each,
	// which is nil if its proof is in place. err concerns them all.
	present(context.Context, []protocol.Challenge) (failed []error, err error)
	// cleanUp removes the proofs, also if the context has ended.
	cleanUp(context.Context) error
}

func (c Client) solver(want host.Certificate, login credentials) (solver, error) {
	var provider dns01.Provider
	switch want.DNS.Provider {
	case "":
		return httpSolver{c, want.Secret}, nil
	case host.DNSCloudflare:
		provider = dns01.NewCloudflare(login.token)
	case host.DNSRFC2136:
		provider = dns01.RFC2136{Server: want.DNS.Server, Key: login.key}
	case host.DNSWebhook:
		provider = dns01.Webhook{URL: want.DNS.Server, Username: login.user, Password: login.password}
	default:
		return nil, fmt.Errorf("this release does not know the DNS provider %q", want.DNS.Provider)
	}

	publisher, err := dns01.NewPublisher(provider, want.DNS.Resolvers)
	return dnsSolver{publisher}, err
}

// dnsSolver answers challenges with TXT records.
type dnsSolver struct{ publisher *dns01.Publisher }

func (dnsSolver) challengeType() string { return protocol.ChallengeTypeDNS01 }

func (s dnsSolver) present(ctx context.Context, challenges []protocol.Challenge) ([]error, error) {
	var records []dns01.Record
	for _, c := range challenges {
		records = append(records, dns01.Record{Name: c.DNS01TXTRecordName(), Value: c.DNS01KeyAuthorization()})
	}

	failed := s.publisher.Publish(ctx, records)
	return failed, ctx.Err()
}

func (s dnsSolver) cleanUp(ctx context.Context) error { return s.publisher.CleanUp(ctx) }
