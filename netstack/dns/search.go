package dns

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// answerShort answers a query for a name without the cluster's domain, such as web, db.shop or web-0.web, if the cluster has it.
// Otherwise it returns nil. Resolvers ask for a name with a dot as it is before they use their search list, and some, such as musl
// and nginx, never use it.
func (z zone) answerShort(q *dns.Msg, namespace string) *dns.Msg {
	asked := q.Question[0]
	if !slices.Contains([]uint16{dns.TypeA, dns.TypeAAAA, dns.TypeSRV}, asked.Qtype) || asked.Name == "." {
		return nil
	}

	domains := []string{namespace + ".svc." + root, "svc." + root, root}
	if dns.CountLabel(asked.Name) == 1 {
		domains = []string{namespace + ".svc." + root, namespace + ".pod." + root}
	}

	for _, domain := range domains {
		if f, exists := z.find(strings.ToLower(dns.Fqdn(asked.Name))+domain, asked); exists {
			m := new(dns.Msg).SetReply(q)
			m.Authoritative, m.RecursionAvailable, m.Answer, m.Extra = true, true, f.records, f.extra
			return m
		}
	}
	return nil
}

// unqualified returns the name that a client has looked for, if it now tries the last domain of its search list.
func unqualified(name string) (short string, ok bool) {
	short, ok = strings.CutSuffix(strings.ToLower(name), "."+root)
	if !ok {
		return "", false
	}
	last := short[strings.LastIndex(short, ".")+1:]
	return short, !slices.Contains([]string{"svc", "pod", "machine", "alias"}, last)
}

// resolveOutside answers for a name that is not the cluster's. A client without a search list of its own gets that of the machine, in
// the usual order: a name without a dot is searched for first, any other last.
func (s *Server) resolveOutside(ctx context.Context, z zone, client netip.Addr, q *dns.Msg) (*dns.Msg, error) {
	name := strings.TrimSuffix(q.Question[0].Name, ".")
	searches, bare := z.client.Alias.IsValid() && name != "", !strings.Contains(name, ".")
	if searches && bare {
		if !z.directory.Synced() {
			return nil, errUnsynced
		}
		if m := s.searchMachine(ctx, client, q, name); m != nil {
			return m, nil
		}
	}

	m, err := s.forward(ctx, client, q)
	switch {
	case !searches || bare || err != nil || m.Rcode != dns.RcodeNameError || strings.HasSuffix(name, ".arpa"):
		return m, err
	case !z.directory.Synced():
		return nil, errUnsynced
	}
	return cmp.Or(s.searchMachine(ctx, client, q, name), m), nil
}

var errUnsynced = errors.New("the cluster may have the name, but this machine's copy is incomplete")

// searchMachine looks for a short name in the machine's search domains, and returns nil if they don't have it. The pods' resolv.conf
// doesn't list them, since they can change while the pods run.
func (s *Server) searchMachine(ctx context.Context, client netip.Addr, q *dns.Msg, short string) *dns.Msg {
	if s.cfg.Search == nil {
		return nil
	}

	for _, domain := range s.cfg.Search() {
		long := q.Copy()
		long.Question[0].Name = dns.Fqdn(short + "." + domain)
		m, err := s.forward(ctx, client, long)
		if err != nil {
			return nil
		}
		if m.Rcode == dns.RcodeSuccess {
			link := &dns.CNAME{Hdr: header(q.Question[0].Name, dns.TypeCNAME), Target: long.Question[0].Name}
			m.Id, m.Question, m.Answer = q.Id, q.Question, append([]dns.RR{link}, m.Answer...)
			return m
		}
	}
	return nil
}
