package records

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/feature/sites/acme/internal/dns01"
)

// RFC2136 is a [Provider] that asks and updates a zone's primary server. No cache is between them.
type RFC2136 struct {
	Primary dns01.RFC2136
	Owner   Owner
}

func (p RFC2136) exchange(ctx context.Context, m *dns.Msg) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()

	return p.Primary.Exchange(ctx, m)
}

// query returns the records at a name, without those at the target of its CNAME.
func (p RFC2136) query(ctx context.Context, name string, kind uint16) (list []dns.RR, err error) {
	answer, err := p.exchange(ctx, new(dns.Msg).SetQuestion(dns.Fqdn(name), kind))
	if err != nil && (answer == nil || answer.Rcode != dns.RcodeNameError) {
		return nil, err
	}
	if !answer.Authoritative {
		return nil, fmt.Errorf("%s is not the name server of %s", p.Primary.Server, name)
	}

	for _, r := range answer.Answer {
		if strings.EqualFold(r.Header().Name, dns.Fqdn(name)) {
			list = append(list, r)
		}
	}
	return list, nil
}

func (p RFC2136) zone(ctx context.Context, host string) (string, error) {
	for name := range zonesOf(host) {
		found, err := p.query(ctx, name, dns.TypeSOA)
		if err != nil {
			return "", err
		}
		if len(found) > 0 && found[0].Header().Rrtype == dns.TypeSOA {
			return name, nil
		}
	}
	return "", fmt.Errorf("%s has no zone that contains it", p.Primary.Server)
}

// inUse reports whether a host has records of its own. A query can't tell those from the records of a wildcard, but the
// prerequisite of an empty update does.
func (p RFC2136) inUse(ctx context.Context, s State) (bool, error) {
	m := new(dns.Msg).SetUpdate(dns.Fqdn(s.zone))
	m.NameUsed([]dns.RR{typeAt(s.host, dns.TypeANY)})
	answer, err := p.exchange(ctx, m)
	if answer != nil && answer.Rcode == dns.RcodeNameError {
		return false, nil
	}
	return err == nil, err
}

func (p RFC2136) read(ctx context.Context, host string) (s State, err error) {
	s.host = host
	s.zone, err = p.zone(ctx, host)
	if err != nil {
		return s, err
	}
	inUse, err := p.inUse(ctx, s)
	if err != nil {
		return s, err
	}

	questions := []dns.Question{{Name: claimsName(host, s.zone), Qtype: dns.TypeTXT}}
	if inUse {
		questions = append(questions, dns.Question{Name: host, Qtype: dns.TypeA}, dns.Question{Name: host, Qtype: dns.TypeAAAA})
	}
	for _, q := range questions {
		found, err := p.query(ctx, q.Name, q.Qtype)
		if err != nil {
			return s, err
		}
		for _, r := range found {
			p.note(&s, r)
		}
	}
	return s, nil
}

// note adds a record of an answer to a state.
func (p RFC2136) note(s *State, r dns.RR) {
	ttl := time.Duration(r.Header().Ttl) * time.Second
	switch r := r.(type) {
	case *dns.A:
		a, _ := netip.AddrFromSlice(r.A.To4())
		s.Records = append(s.Records, Record{Address: a, TTL: ttl})
	case *dns.AAAA:
		a, _ := netip.AddrFromSlice(r.AAAA)
		s.Records = append(s.Records, Record{Address: a, TTL: ttl})
	case *dns.CNAME:
		if strings.EqualFold(r.Hdr.Name, dns.Fqdn(s.host)) { // a wildcard may cover the name of the claims
			s.Alias = strings.ToLower(strings.TrimSuffix(r.Target, "."))
		}
	case *dns.TXT:
		if a, isOwn := p.Owner.parse(strings.Join(r.Txt, "")); isOwn {
			s.claims = append(s.claims, claim{address: a})
		}
	}
}

func (p RFC2136) write(ctx context.Context, s State, c change) error {
	m := new(dns.Msg).SetUpdate(dns.Fqdn(s.zone))
	requireUnchanged(m, s)

	m.Insert(p.claimRecords(s, c.claim, c.ttl))
	m.Insert(addressRecords(s, c.add, c.ttl))
	m.Remove(addressRecords(s, c.retime, 0)) // Knot ignores the TTL of a record that it has
	m.Insert(addressRecords(s, c.retime, c.ttl))
	m.Remove(addressRecords(s, c.remove, 0))
	m.Remove(p.claimRecords(s, c.release, 0))

	answer, err := p.exchange(ctx, m)
	if answer != nil && (answer.Rcode == dns.RcodeNXRrset || answer.Rcode == dns.RcodeYXRrset) {
		return fmt.Errorf("another writer has just changed them at %s", p.Primary.Server)
	}
	return err
}

// requireUnchanged makes an update depend on the host having exactly the address records of a state.
func requireUnchanged(m *dns.Msg, s State) {
	present := map[uint16]bool{}
	for _, r := range s.Records {
		m.Used(addressRecords(s, []netip.Addr{r.Address}, 0))
		present[typeOf(r.Address)] = true
	}
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		if !present[kind] {
			m.RRsetNotUsed([]dns.RR{typeAt(s.host, kind)})
		}
	}
}

func typeOf(a netip.Addr) uint16 {
	if a.Is4() {
		return dns.TypeA
	}
	return dns.TypeAAAA
}

func header(name string, kind uint16, ttl time.Duration) dns.RR_Header {
	return dns.RR_Header{Name: dns.Fqdn(name), Rrtype: kind, Class: dns.ClassINET, Ttl: uint32(ttl.Seconds())}
}

// typeAt returns a record without data, for a prerequisite.
func typeAt(name string, kind uint16) dns.RR { return &dns.ANY{Hdr: header(name, kind, 0)} }

func addressRecords(s State, addresses []netip.Addr, ttl time.Duration) (list []dns.RR) {
	for _, a := range addresses {
		h := header(s.host, typeOf(a), ttl)
		if a.Is4() {
			list = append(list, &dns.A{Hdr: h, A: a.AsSlice()})
		} else {
			list = append(list, &dns.AAAA{Hdr: h, AAAA: a.AsSlice()})
		}
	}
	return list
}

func (p RFC2136) claimRecords(s State, addresses []netip.Addr, ttl time.Duration) (list []dns.RR) {
	for _, a := range addresses {
		list = append(list, &dns.TXT{Hdr: header(claimsName(s.host, s.zone), dns.TypeTXT, ttl), Txt: []string{p.Owner.text(a)}})
	}
	return list
}
