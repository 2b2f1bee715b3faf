package dns

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"starling.dev/starling/netstack/service"
)

// answerShort answers a query for a name without the cluster's domain, such as web, db.shop or web-0.web, if the cluster has it.
// Otherwise it returns nil. Resolvers ask for a name with a dot as it is before they use their search list, and some, such as musl
// and nginx, never use it.
func (z zone) answerShort(q *dns.Msg, namespace string) *dns.Msg {
	asked := q.Question[0]
	forAddress := slices.Contains([]uint16{dns.TypeA, dns.TypeAAAA, dns.TypeSRV}, asked.Qtype)
	if asked.Name == "." || (!forAddress && z.hasSearchList()) {
		return nil
	}

	f, exists := z.findShort(strings.ToLower(dns.Fqdn(asked.Name)), namespace, asked)
	if !exists {
		return nil
	}

	m := new(dns.Msg).SetReply(q)
	m.Authoritative, m.RecursionAvailable, m.Answer, m.Extra = true, true, f.records, f.extra
	return m
}

// findShort looks up a short name, first among the services of the client's namespace.
func (z zone) findShort(name, namespace string, q dns.Question) (found, bool) {
	if f, exists := z.find(name+namespace+".svc."+root, q); exists {
		return f, true
	}
	if f, exists := z.findLocal(strings.TrimSuffix(name, "."), namespace, q); exists {
		return f, true
	}

	if dns.CountLabel(name) == 1 {
		if f, exists := z.find(name+namespace+".pod."+root, q); exists {
			return f, true
		}
		return z.findLinked(strings.TrimSuffix(name, "."), q)
	}
	if f, exists := z.find(name+"svc."+root, q); exists {
		return f, true
	}
	return z.find(name+root, q)
}

// findLocal answers for the [service.LocalNames] of a namespace. A name with a dot may also exist outside, as that of a mail server
// does. As in Docker, it then hides only the addresses and mail exchangers there.
func (z zone) findLocal(name, namespace string, q dns.Question) (found, bool) {
	directory, ok := z.directory.(interface {
		Local(namespace, name string) []service.Service
	})
	hidden := slices.Contains([]uint16{dns.TypeA, dns.TypeAAAA, dns.TypeMX}, q.Qtype)
	if !ok || (strings.Contains(name, ".") && !hidden) {
		return found{}, false
	}
	return z.addressesOfAll(directory.Local(namespace, name), q)
}

// findLinked answers for a name of one label that a linked namespace offers to the client. Longer names may be public ones, which
// another namespace must not hide.
func (z zone) findLinked(name string, q dns.Question) (found, bool) {
	directory, ok := z.directory.(interface {
		Linked(client service.Pod, name string) []service.Service
	})
	if !ok {
		return found{}, false
	}
	return z.addressesOfAll(directory.Linked(z.client, name), q)
}

// addressesOfAll answers for a name that some services share.
func (z zone) addressesOfAll(services []service.Service, q dns.Question) (f found, exists bool) {
	for _, s := range services {
		f.records, f.service = append(f.records, z.serviceAddresses(s, q)...), s.Key
	}
	f.records = shuffled(dns.Dedup(f.records, nil))
	return f, len(services) > 0
}

// hasSearchList reports whether the client completes short names itself. A pod with an alias doesn't, and an incomplete copy may
// lack such a pod.
func (z zone) hasSearchList() bool {
	unknown := !z.client.Address.IsValid() && !z.directory.Synced()
	return !unknown && !z.client.Alias.IsValid()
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

// resolveOutside answers for a name that is not the cluster's. For a client without a search list of its own, it first looks for
// the address of a name without a dot in the machine's search domains. Any other name may be absolute, and must be able to fail:
// a wildcard in those domains would otherwise answer each query to a block list.
func (s *Server) resolveOutside(ctx context.Context, z zone, client netip.Addr, q *dns.Msg) (*dns.Msg, error) {
	asked := q.Question[0]
	name := strings.TrimSuffix(asked.Name, ".")
	mayBeShort, bare := !z.hasSearchList() && name != "" && !strings.HasSuffix(name, ".arpa"), !strings.Contains(name, ".")
	if mayBeShort && bare && (asked.Qtype == dns.TypeA || asked.Qtype == dns.TypeAAAA) {
		if m := s.searchMachine(ctx, client, q, name); m != nil {
			return m, nil
		}
		if !z.directory.Synced() {
			return nil, errUnsynced
		}
	}

	s.noteFenced(z.client, q)
	m, err := s.forward(ctx, client, q)
	if mayBeShort && err == nil && m.Rcode == dns.RcodeNameError && !z.directory.Synced() {
		return nil, errUnsynced
	}
	return m, err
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
