package dns64

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/miekg/dns"

	"starling.dev/starling/netstack/ipv4/xlat"
)

// maxTTL limits the lifetime of a synthesized address, in seconds, if upstream's empty answer has
// no SOA (RFC 6147, section 5.1.7).
const maxTTL = 600

// Resolver synthesizes addresses for names without IPv6 addresses. It is immutable and safe for
// concurrent use.
type Resolver struct {
	prefix     netip.Prefix
	translator *xlat.Translator
}

// Upstream sends a query to a resolver and returns its answer. It must not keep or change the
// query.
type Upstream func(ctx context.Context, query *dns.Msg) (*dns.Msg, error)

// New returns a Resolver for a NAT64 with the given prefix (RFC 6052). The well-known prefix never
// represents private IPv4 addresses.
func New(nat64 netip.Prefix) (*Resolver, error) {
	t, err := xlat.New(xlat.Config{Prefix: nat64})
	if err != nil {
		return nil, fmt.Errorf("configure DNS64: %w", err)
	}
	return &Resolver{nat64, t}, nil
}

// Resolve answers a client's query. It changes neither the query nor upstream's messages.
func (r *Resolver) Resolve(ctx context.Context, query *dns.Msg, ask Upstream) (*dns.Msg, error) {
	if len(query.Question) != 1 || query.Question[0].Qclass != dns.ClassINET {
		return ask(ctx, query)
	}
	if answer := r.local(query); answer != nil {
		return answer, nil
	}
	first, err := ask(ctx, query)
	if err != nil || query.Question[0].Qtype != dns.TypeAAAA || !mayReplace(query, first) {
		return first, err
	}
	usable := usable(first)
	if hasAddress(usable) {
		return usable, nil
	}
	second := query.Copy()
	second.Question[0].Qtype = dns.TypeA
	found, err := ask(ctx, second)
	if err != nil || found.Rcode != dns.RcodeSuccess {
		return usable, nil // keep the first answer
	}
	if answer := r.synthesize(query, first, found); answer != nil {
		return answer, nil
	}
	return usable, nil
}

// mayReplace reports whether upstream's answer to an AAAA query may be replaced by synthesized
// addresses.
func mayReplace(query, first *dns.Msg) bool {
	if opt := query.IsEdns0(); opt != nil && opt.Do() && query.CheckingDisabled {
		return false // the client validates, and would reject our answer as bogus
	}
	switch first.Rcode {
	case dns.RcodeNameError, dns.RcodeServerFailure:
		return false
	}
	return !first.Truncated
}

// usable returns an answer without IPv4-mapped addresses, which no host can use over IPv6. It
// returns m itself if it has none; otherwise a copy that is not marked as authenticated.
func usable(m *dns.Msg) *dns.Msg {
	bad := func(rr dns.RR) bool {
		aaaa, ok := rr.(*dns.AAAA)
		return ok && aaaa.AAAA.To4() != nil
	}
	if !slices.ContainsFunc(m.Answer, bad) {
		return m
	}
	c := m.Copy()
	c.AuthenticatedData = false
	c.Answer = slices.DeleteFunc(c.Answer, func(rr dns.RR) bool { return bad(rr) || signs(rr, dns.TypeAAAA) })
	return c
}

func hasAddress(m *dns.Msg) bool {
	return slices.ContainsFunc(m.Answer, func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeAAAA })
}

// signs reports whether rr is a signature over records of a kind.
func signs(rr dns.RR, kind uint16) bool {
	sig, ok := rr.(*dns.RRSIG)
	return ok && sig.TypeCovered == kind
}

// synthesize makes the answer to an AAAA query from upstream's answers for AAAA (first) and A
// (found). It returns nil if no address can be embedded.
func (r *Resolver) synthesize(query, first, found *dns.Msg) *dns.Msg {
	answer := found.Copy()
	answer.Id, answer.Question = query.Id, slices.Clone(query.Question)
	answer.AuthenticatedData = false
	answer.CheckingDisabled = query.CheckingDisabled
	limit := lifetime(first)
	answer.Answer = nil
	for _, rr := range found.Answer {
		if a, ok := rr.(*dns.A); ok {
			v4, _ := netip.AddrFromSlice(a.A.To4())
			if v6, ok := r.translator.Map4(v4); ok {
				header := dns.RR_Header{Name: a.Hdr.Name, Rrtype: dns.TypeAAAA, Class: dns.ClassINET, Ttl: min(limit, a.Hdr.Ttl)}
				answer.Answer = append(answer.Answer, &dns.AAAA{Hdr: header, AAAA: v6.AsSlice()})
			}
		} else if !signs(rr, dns.TypeA) {
			answer.Answer = append(answer.Answer, dns.Copy(rr)) // aliases (CNAME)
		}
	}
	if !hasAddress(answer) {
		return nil
	}
	return answer
}

// lifetime returns how long an empty answer is valid, in seconds.
func lifetime(empty *dns.Msg) uint32 {
	for _, rr := range empty.Ns {
		if soa, ok := rr.(*dns.SOA); ok {
			return min(soa.Hdr.Ttl, soa.Minttl)
		}
	}
	return maxTTL
}
