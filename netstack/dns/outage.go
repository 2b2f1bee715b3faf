package dns

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/internal/netutil"
)

const (
	// An outage is at least minFailed failed queries in a row, over at least minOutage. It ends outageAge after the last one.
	minFailed = 3
	minOutage = 5 * time.Second
	outageAge = 5 * time.Minute
	// minDomains is the number of domains that resolvers must reject, since a single one may itself be broken.
	minDomains = 3
)

// errRejected marks the answer of a resolver that is a failure, such as SERVFAIL or REFUSED.
var errRejected = errors.New("the query was rejected")

// Outage says that the machine's resolvers have resolved none of the recent queries.
type Outage struct {
	Resolvers []string // with their ports; empty if the machine has none
	Rejecting bool     // they answer, but only with failures
	Queries   int
	Since     time.Time
}

// streak holds the queries that failed since the last success. The zero value is ready for use.
type streak struct {
	mu      sync.Mutex // guards the fields below
	outage  Outage
	last    time.Time
	refused *dns.Msg // the latest query, if it met only closed ports
	domains []string // that were rejected; at most minDomains
}

// note records the result of a query to some resolvers.
func (s *streak) note(servers []string, q *dns.Msg, err error, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if err == nil {
		s.outage, s.refused = Outage{}, nil
		return
	}
	if s.outage.Queries == 0 || now.Sub(s.last) >= outageAge || !slices.Equal(servers, s.outage.Resolvers) {
		s.outage, s.domains = Outage{Resolvers: servers, Since: now}, nil
	}
	s.outage.Queries++
	s.last, s.refused = now, nil
	if netutil.AllRefused(err) {
		s.refused = q.Copy()
	}
	if !errors.Is(err, errRejected) {
		return
	}

	s.outage.Rejecting = true
	if labels := dns.SplitDomainName(strings.ToLower(q.Question[0].Name)); len(labels) > 1 && len(s.domains) < minDomains {
		if domain := strings.Join(labels[len(labels)-2:], "."); !slices.Contains(s.domains, domain) {
			s.domains = append(s.domains, domain)
		}
	}
}

// Retry repeats the latest query if it met only closed ports. All attempts of a lookup fail at once there, so they don't show whether the
// resolver is down or was only restarting. Other failures may be those of the name.
func (f *Forwarder) Retry(ctx context.Context) {
	f.failed.mu.Lock()
	q := f.failed.refused
	f.failed.mu.Unlock()

	if q != nil {
		_, _ = f.Ask(ctx, q) // it notes the result
	}
}

// Outage reports whether the machine's current resolvers fail. It judges by the queries of pods and of [Forwarder.Retry].
func (f *Forwarder) Outage(now time.Time) (Outage, bool) {
	servers, _ := f.current() // without any, queries fail too
	s := &f.failed
	s.mu.Lock()
	defer s.mu.Unlock()

	lasting := s.outage.Queries >= minFailed && s.last.Sub(s.outage.Since) >= minOutage
	general := !s.outage.Rejecting || len(s.domains) >= minDomains
	current := now.Sub(s.last) < outageAge && slices.Equal(servers, s.outage.Resolvers)
	return s.outage, lasting && general && current
}
