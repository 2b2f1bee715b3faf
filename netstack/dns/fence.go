package dns

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/service"
)

// hostOf returns the name of a query in lower case, without its last dot.
func hostOf(q *dns.Msg) string { return strings.TrimSuffix(strings.ToLower(q.Question[0].Name), ".") }

// isFencedOff reports whether a pod may not ask for a name outside the cluster.
func isFencedOff(p service.Pod, host string) bool {
	return p.Fenced && !slices.ContainsFunc(p.AllowedHosts, func(pattern string) bool { return service.MatchHost(pattern, host) })
}

// fence returns the upstream of a fork's pod. Only the allowed hosts exist for it, and the fence opens before it learns an address.
func (s *Server) fence(p service.Pod, upstream Upstream) Upstream {
	return func(ctx context.Context, q *dns.Msg) (*dns.Msg, error) {
		if isFencedOff(p, hostOf(q)) {
			m := new(dns.Msg).SetRcode(q, dns.RcodeNameError)
			m.RecursionAvailable = true
			return m, nil
		}

		m, err := upstream(ctx, q)
		if err != nil || s.cfg.OpenFence == nil {
			return m, err
		}
		return m, s.cfg.OpenFence(ctx, p.Namespace, hostOf(q), addressesIn(m))
	}
}

func addressesIn(m *dns.Msg) (list []netip.Addr) {
	for _, record := range m.Answer {
		var raw []byte
		switch r := record.(type) {
		case *dns.A:
			raw = r.A
		case *dns.AAAA:
			raw = r.AAAA
		}
		if a, ok := netip.AddrFromSlice(raw); ok {
			list = append(list, a.Unmap())
		}
	}
	return list
}

// noteFenced records a name that the fence has refused. One without a dot is most likely meant for the cluster.
func (s *Server) noteFenced(p service.Pod, q *dns.Msg) {
	host := hostOf(q)
	if isFencedOff(p, host) && strings.Contains(host, ".") && !strings.HasSuffix(host, ".arpa") {
		s.fenced.add(p.Key, host, time.Now())
	}
}

// FencedHosts returns the names that the fences have refused lately, sorted, by pod.
func (s *Server) FencedHosts(now time.Time) map[api.Key][]string {
	s.fenced.repeated(now, nil) // it forgets the old ones

	s.fenced.mu.Lock()
	defer s.fenced.mu.Unlock()
	hosts := map[api.Key][]string{}
	for pod, names := range s.fenced.of {
		hosts[pod] = slices.Sorted(maps.Keys(names))
	}
	return hosts
}
