package dns

import (
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/service"
)

// addresses returns the record of one pod, service or machine that a query asks for. Between two that have an alias, there is only
// an A record. A client with both would prefer IPv6, and miss the rules that servers have for IPv4 ranges.
func (z zone) addresses(q dns.Question, address, alias netip.Addr) []dns.RR {
	var record dns.RR
	switch {
	case alias.IsValid() && z.client.Alias.IsValid() && !z.isLost(alias, address):
		record = &dns.A{Hdr: header(q.Name, dns.TypeA), A: alias.AsSlice()}
	case address.IsValid():
		record = &dns.AAAA{Hdr: header(q.Name, dns.TypeAAAA), AAAA: address.AsSlice()}
	default:
		return nil
	}

	if q.Qtype != record.Header().Rrtype && q.Qtype != dns.TypeANY {
		return nil
	}
	return []dns.RR{record}
}

// isLost reports whether the object with an address has lost its alias in a conflict, and has no new one yet.
func (z zone) isLost(alias, address netip.Addr) bool {
	o, _ := z.directory.Owner(alias)
	return (o.Pod != nil && o.Pod.Address != address) || (o.Service != nil && o.Service.Address != address)
}

// targets returns the pods that the name of a service without an address leads to.
func (z zone) targets(s service.Service) []service.Endpoint {
	switch {
	case len(s.Endpoints) > 0:
		return s.Endpoints
	case s.Unready:
		return z.withClient(s, s.Running)
	}
	return z.withClient(s, nil)
}

// withClient adds the client to some pods of a service that selects it. The client is running, even if its status is behind.
func (z zone) withClient(s service.Service, pods []service.Endpoint) []service.Endpoint {
	listed := slices.ContainsFunc(pods, func(e service.Endpoint) bool { return e.Pod == z.client.Name })
	if listed || !z.client.Address.IsValid() || !s.Selects(z.client) {
		return pods
	}
	return append(slices.Clone(pods), s.Endpoint(z.client))
}

// tasks returns a service as its name "tasks" shows it: without an address, and with all pods that run.
func (z zone) tasks(s service.Service) service.Service {
	s.Address, s.Endpoints = netip.Addr{}, z.withClient(s, s.Running)
	return s
}

// serviceAlias returns the alias of a service's address, unless it would lead to none of the ready pods.
func serviceAlias(s service.Service) netip.Addr {
	if len(s.Endpoints) > 0 && !slices.ContainsFunc(s.Endpoints, func(e service.Endpoint) bool { return e.Alias.IsValid() }) {
		return netip.Addr{}
	}
	return s.Alias
}

// serviceAddresses returns the service's own address, or those of its pods if it has none.
func (z zone) serviceAddresses(s service.Service, q dns.Question) (records []dns.RR) {
	if s.Address.IsValid() {
		return z.addresses(q, s.Address, serviceAlias(s))
	}

	var far []dns.RR // last, since most clients try the addresses in order
	for _, e := range z.targets(s) {
		if e.Far {
			far = append(far, z.addresses(q, e.Address, e.Alias)...)
		} else {
			records = append(records, z.addresses(q, e.Address, e.Alias)...)
		}
	}
	return append(shuffled(records), shuffled(far)...)
}

// whereIs returns SRV records for the service's address and port, or for those of each pod.
func (z zone) whereIs(s service.Service, port, protocol string, q dns.Question) (f found) {
	add := func(target string, address, alias netip.Addr, port uint16) {
		f.records = append(f.records, &dns.SRV{Hdr: header(q.Name, dns.TypeSRV), Port: port, Target: target})
		f.extra = append(f.extra, z.addresses(dns.Question{Name: target, Qtype: dns.TypeANY}, address, alias)...)
	}

	for i, p := range s.Ports {
		if p.Name != port || p.Protocol != protocol {
			continue
		}
		if s.Address.IsValid() {
			add(serviceName(s.Key), s.Address, serviceAlias(s), p.Port)
			continue
		}
		for _, e := range z.targets(s) {
			add(podName(api.Key{Namespace: s.Namespace, Name: e.Pod}), e.Address, e.Alias, e.Ports[i])
		}
	}

	f.records = shuffled(f.records)
	return f
}

// shuffled shuffles the records, to spread clients that use only the first one.
func shuffled(records []dns.RR) []dns.RR {
	rand.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	return records
}

func header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: ttl}
}
