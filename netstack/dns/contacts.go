package dns

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
)

// keptContacts limits the names that are remembered for one pod.
const keptContacts = 16

// Contact is a service or deployment that a pod has looked up. It may no longer exist.
type Contact struct {
	Pod api.Key
	// Server has no kind, since a service and a deployment may share a name.
	Server api.Key
	Last   time.Time
}

// contacts remembers the names of the cluster that pods have looked up. The zero value is ready for use.
type contacts struct {
	mu sync.Mutex
	of map[api.Key]map[string]time.Time // the last lookup, by pod and stem; Server.Contacts removes the pods that are gone
}

// note records a pod's query, if it was meant for the cluster.
func (cs *contacts) note(pod api.Key, q dns.Question, answer *dns.Msg, now time.Time) {
	name := stem(q.Name, pod.Namespace)
	found := answer.Authoritative && answer.Rcode == dns.RcodeSuccess
	if (q.Qtype != dns.TypeA && q.Qtype != dns.TypeAAAA) || (!found && strings.Contains(name, ".")) {
		return
	}

	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.of == nil {
		cs.of = map[api.Key]map[string]time.Time{}
	}
	if cs.of[pod] == nil {
		cs.of[pod] = map[string]time.Time{}
	}

	names := cs.of[pod]
	names[name] = now
	if len(names) > keptContacts {
		delete(names, slices.MinFunc(slices.Collect(maps.Keys(names)), func(a, b string) int { return names[a].Compare(names[b]) }))
	}
}

// Contacts returns the servers that this machine's pods have looked up, sorted. A server with several names may occur more than once.
func (s *Server) Contacts() (list []Contact) {
	s.contacts.mu.Lock()
	defer s.contacts.mu.Unlock()

	for pod, names := range s.contacts.of {
		if _, exists := s.cfg.Directory.Pod(pod); !exists {
			delete(s.contacts.of, pod)
			continue
		}

		for name, last := range names {
			f, exists := s.zone.findShort(name+".", pod.Namespace, dns.Question{Qtype: dns.TypeAAAA})
			server := api.Key{Namespace: f.service.Namespace, Name: f.service.Name}
			if !exists {
				short, namespace, _ := strings.Cut(name, ".")
				server = api.Key{Namespace: cmp.Or(namespace, pod.Namespace), Name: short}
			}
			if server.Name != "" {
				list = append(list, Contact{pod, server, last})
			}
		}
	}
	slices.SortFunc(list, func(a, b Contact) int {
		return cmp.Or(a.Pod.Compare(b.Pod), a.Server.Compare(b.Server), a.Last.Compare(b.Last))
	})
	return list
}
