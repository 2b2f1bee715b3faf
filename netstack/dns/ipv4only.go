package dns

import (
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
)

// IPv6Name is a name of the cluster that has only IPv6 addresses for a pod, which keeps asking only for its IPv4 addresses.
type IPv6Name struct {
	Pod api.Key
	// Parent is the object that the pod is a child of, or "".
	Parent string
	// Name lacks the pod's search domains.
	Name    string
	Lookups int
	// Relayable says that the name would have an IPv4 address if the pod had ipv4Names.
	Relayable bool
}

// noteFamily counts a pod's A queries that find a name without an address. An AAAA query for the name resets the count.
func (s *Server) noteFamily(pod api.Key, q dns.Question, answer *dns.Msg, now time.Time) {
	name := stem(q.Name, pod.Namespace)
	switch {
	case answer.Rcode != dns.RcodeSuccess || !answer.Authoritative:
	case q.Qtype == dns.TypeA && len(answer.Answer) == 0:
		s.withoutIPv4.add(pod, name, now)
	case q.Qtype == dns.TypeA || q.Qtype == dns.TypeAAAA:
		s.withoutIPv4.forget(pod, name)
	}
}

// IPv6Names returns the names that pods keep failing to resolve because they ask only for IPv4 addresses.
func (s *Server) IPv6Names(now time.Time) (list []IPv6Name) {
	for _, m := range s.withoutIPv4.repeated(now, nil) {
		client, ok := s.cfg.Directory.Pod(m.Pod)
		if !ok {
			continue
		}

		z := s.zone
		z.client = client
		if z.hasRecords(m.Name, dns.TypeA) || !z.hasRecords(m.Name, dns.TypeAAAA) {
			continue
		}

		z.client.IPv4Names = true
		list = append(list, IPv6Name{
			Pod: m.Pod, Parent: client.Parent, Name: m.Name, Lookups: m.Lookups, Relayable: z.hasRecords(m.Name, dns.TypeA),
		})
	}
	return list
}

// hasRecords reports whether the client gets records of a type for a stem.
func (z zone) hasRecords(name string, qtype uint16) bool {
	f, _ := z.findShort(name+".", z.client.Namespace, dns.Question{Qtype: qtype})
	return len(f.records) > 0
}
