package acme

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/acme/internal/dns01"
	"starling.dev/starling/feature/sites/acme/internal/records"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// Zones keeps the A and AAAA records of sites, with the providers and credentials of the DNS challenge. All fields are required.
type Zones struct {
	Secrets Secrets
	// Cluster is the cluster's ID. The zones get only a hash of it.
	Cluster []byte
	// Majority fails with the code [api.NoMajority] unless a majority of the voters answers now.
	Majority func(context.Context) error
}

// KeepRecords implements [host.RecordKeeper].
func (z Zones) KeepRecords(ctx context.Context, want host.Records) (kept host.KeptRecords, failure error) {
	provider, err := z.provider(ctx, want)
	if err != nil {
		return kept, err
	}
	// A minority must not even report that all is well, since its result may replace the majority's.
	if err := z.Majority(ctx); err != nil {
		return kept, err
	}

	kept.Hosts, kept.At = map[string]host.HostRecords{}, time.Now()
	goal := records.Goal{Addresses: want.Addresses, Adopt: want.Adopt, TTL: want.TTL}
	for _, name := range want.Hosts {
		state, longest, err := records.Keep(ctx, provider, name, goal, z.Majority)
		kept.At, kept.LongestTTL = time.Now(), max(kept.LongestTTL, longest)
		if state.IsRead() {
			kept.Hosts[name] = hostRecords(state, goal)
		}

		if limit, ok := errors.AsType[*records.RateLimited](err); ok {
			return kept, &lifecycle.Backoff{Err: err, After: limit.Wait}
		}
		if api.CodeOf(err) == api.NoMajority {
			return kept, err
		}
		failure = cmp.Or(failure, err)
	}
	return kept, failure
}

func hostRecords(s records.State, g records.Goal) host.HostRecords {
	found := host.HostRecords{Foreign: s.Foreign(g), Alias: s.Alias}
	for _, r := range s.Records {
		found.Addresses = append(found.Addresses, r.Address)
	}
	return found
}

func (z Zones) provider(ctx context.Context, want host.Records) (records.Provider, error) {
	r := valueReader{secrets: z.Secrets, secret: want.Secret, user: "spec.dns"}
	login := r.dnsLogin(ctx, want.Provider)
	if r.err != nil {
		return nil, r.err
	}

	owner := records.Owner(fmt.Sprintf("%.8x", sha256.Sum256(z.Cluster)))
	switch want.Provider {
	case host.DNSCloudflare:
		return records.NewCloudflare(login.token, owner), nil
	case host.DNSRFC2136:
		return records.RFC2136{Primary: dns01.RFC2136{Server: want.Server, Key: login.key}, Owner: owner}, nil
	}
	return nil, fmt.Errorf("this release can't keep records at the DNS provider %q", want.Provider)
}
