package dns01

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/internal/syncs"
)

// Record is a TXT record. A [Provider] gets names in lower case, with a dot at the end.
type Record struct {
	Name, Value string
	// Zone contains Name. The publisher sets it.
	Zone string
}

// Provider changes zones. It leaves the other values of a name alone, since a wildcard and its apex share one. Its errors
// contain no credentials.
type Provider interface {
	Add(context.Context, Record) error
	Remove(context.Context, Record) error
}

const (
	// ttl is that of the records, and the lowest that Cloudflare accepts.
	ttl = time.Minute
	// changeTime bounds one call of a provider.
	changeTime = 30 * time.Second
	// cleanUpTime bounds the removal of all records.
	cleanUpTime = time.Minute
	// One removal gets at least this fraction of the remaining time.
	maxShares = 6
)

// Publisher publishes the records of one order. It is not safe for concurrent use.
type Publisher struct {
	provider Provider
	resolver resolver
	// The name servers are asked after each interval, until the patience is over.
	interval, patience time.Duration
	// added has the records that the provider has taken, and doubtful those for which it has failed. They may exist all the same.
	added, doubtful []Record
}

// NewPublisher returns a publisher that looks names up at some resolvers, or without any at those of the machine.
func NewPublisher(provider Provider, resolvers []string) (*Publisher, error) {
	r, err := newResolver(resolvers)
	return &Publisher{provider: provider, resolver: r, interval: 2 * time.Second, patience: 3 * time.Minute}, err
}

// Publish adds records, and waits until they are visible. It returns the failure of each, or nil. Call [Publisher.CleanUp] in any case.
func (p *Publisher) Publish(ctx context.Context, records []Record) []error {
	failed := make([]error, len(records))
	var waiting sync.WaitGroup
	for i, record := range records {
		record, failed[i] = p.add(ctx, record)
		if failed[i] == nil {
			waiting.Go(func() { failed[i] = p.await(ctx, record) })
		}
	}
	waiting.Wait()

	return failed
}

func (p *Publisher) add(ctx context.Context, r Record) (_ Record, err error) {
	if r.Name, err = p.resolver.delegate(ctx, dns.CanonicalName(r.Name)); err != nil {
		return r, err
	}
	if r.Zone, err = p.resolver.zone(ctx, r.Name); err != nil {
		return r, err
	}

	ctx, cancel := context.WithTimeout(ctx, changeTime)
	defer cancel()
	if err := p.provider.Add(ctx, r); err != nil {
		p.doubtful = append(p.doubtful, r)
		return r, fmt.Errorf("add the TXT record %s to the zone %s: %w", plain(r.Name), plain(r.Zone), err)
	}
	p.added = append(p.added, r)
	return r, nil
}

// await waits until each name server of the zone that answers has the record. If none answers, as behind a firewall, it relies on
// the resolvers. Those may have cached the record's absence, so in the end it leaves the verdict to the authority.
func (p *Publisher) await(ctx context.Context, r Record) error {
	ctx, cancel := context.WithTimeout(ctx, p.patience)
	defer cancel()

	servers := p.resolver.nameServers(ctx, r.Zone)
	var behind []string
	for syncs.After(ctx, p.interval) {
		have, lack := survey(ctx, servers, r)
		if len(lack) > 0 {
			behind = lack
			continue
		}
		if ctx.Err() == nil && (have > 0 || p.resolver.sees(ctx, r)) {
			return nil
		}
	}

	if len(behind) == 0 {
		return nil
	}
	return fmt.Errorf("the TXT record %s was added, but has not reached %s within %v; if the machines see another zone %s than "+
		"the authority does, set spec.tls.acme.dns.resolvers", plain(r.Name), strings.Join(behind, ", "), p.patience, plain(r.Zone))
}

// CleanUp removes the records, also if the context has ended. It returns the first failure.
func (p *Publisher) CleanUp(ctx context.Context) (failure error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTime)
	defer cancel()

	end, _ := ctx.Deadline()
	records := slices.Concat(p.added, p.doubtful)
	for i, r := range records {
		share := time.Until(end) / time.Duration(min(len(records)-i, maxShares)) // a call that hangs must leave time for the others
		one, cancel := context.WithTimeout(ctx, min(share, changeTime))
		err := p.provider.Remove(one, r)
		cancel()
		if err != nil && i < len(p.added) {
			failure = cmp.Or(failure, fmt.Errorf("remove the TXT record %s: %w", plain(r.Name), err))
		}
	}
	p.added, p.doubtful = nil, nil
	return failure
}

// plain returns a name as people write it.
func plain(name string) string { return strings.TrimSuffix(name, ".") }
