package dns

import (
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// serviceRecords returns the records for the name of a service.
func (z zone) serviceRecords(s service.Service, q dns.Question) []dns.RR {
	records := z.serviceAddresses(s, q)
	if len(records) == 0 && z.client.IPv4Names && q.Qtype == dns.TypeA && (s.Address.IsValid() || len(z.targets(s)) > 0) {
		return []dns.RR{&dns.A{Hdr: header(q.Name, dns.TypeA), A: netstack.Alias(s.Namespace, s.Name).AsSlice()}}
	}
	return records
}

// findAlias answers for a [netstack.AliasName]. An alias that two names share leads to neither.
func (z zone) findAlias(labels []string, q dns.Question) (found, bool) {
	alias, _ := netip.ParseAddr(strings.Join(labels, "."))
	var name, namespace string
	for _, s := range z.directory.Services() {
		if netstack.Alias(s.Namespace, s.Name) != alias {
			continue
		}
		if name != "" && (s.Name != name || s.Namespace != namespace) {
			return found{}, false
		}
		name, namespace = s.Name, s.Namespace
	}

	z.client.Alias = netip.Addr{} // the relay connects over IPv6
	return z.findService([]string{name, namespace}, q)
}
