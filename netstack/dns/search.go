package dns

import (
	"context"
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

	domains := []string{namespace + ".svc." + root, "svc." + root}
	if dns.CountLabel(asked.Name) == 1 {
		domains[1] = namespace + ".pod." + root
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

// searchMachine continues a client's search in the machine's search domains, and returns nil if they don't have the name. The pods'
// resolv.conf doesn't list them, since they can change while the pods run.
func (s *Server) searchMachine(ctx context.Context, client netip.Addr, q *dns.Msg) *dns.Msg {
	asked := q.Question[0]
	short, ok := unqualified(asked.Name)
	if !ok || s.cfg.Search == nil {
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
			link := &dns.CNAME{Hdr: header(asked.Name, dns.TypeCNAME), Target: long.Question[0].Name}
			m.Id, m.Question, m.Answer = q.Id, q.Question, append([]dns.RR{link}, m.Answer...)
			return m
		}
	}
	return nil
}
