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
	of map[api.Key]map[string]lookup // the last one, by pod and stem; current removes the pods that are gone
}

type lookup struct {
	at    time.Time
	found bool
}

// compare orders lookups for eviction: failed ones first, and then the oldest. So missing names never evict a server.
func (l lookup) compare(other lookup) int {
	switch {
	case l.found == other.found:
		return l.at.Compare(other.at)
	case l.found:
		return 1
	}
	return -1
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
		cs.of = map[api.Key]map[string]lookup{}
	}
	if cs.of[pod] == nil {
		cs.of[pod] = map[string]lookup{}
	}

	names := cs.of[pod]
	names[name] = lookup{now, found}
	if len(names) > keptContacts {
		delete(names, slices.MinFunc(slices.Collect(maps.Keys(names)), func(a, b string) int { return names[a].compare(names[b]) }))
	}
}

// current returns a copy of the lookups, so that no answer waits for their evaluation. It forgets the pods that are gone.
func (cs *contacts) current(directory Directory) map[api.Key]map[string]lookup {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	all := map[api.Key]map[string]lookup{}
	for pod, names := range cs.of {
		if _, exists := directory.Pod(pod); exists {
			all[pod] = maps.Clone(names)
		} else {
			delete(cs.of, pod)
		}
	}
	return all
}

// Contacts returns the servers that this machine's pods have looked up, sorted. A server with several names may occur more than once.
func (s *Server) Contacts() (list []Contact) {
	for pod, names := range s.contacts.current(s.cfg.Directory) {
		for name, last := range names {
			f, exists := s.zone.findShort(name+".", pod.Namespace, dns.Question{Qtype: dns.TypeAAAA})
			server := api.Key{Namespace: f.service.Namespace, Name: f.service.Name}
			if !exists {
				short, namespace, _ := strings.Cut(name, ".")
				server = api.Key{Namespace: cmp.Or(namespace, pod.Namespace), Name: short}
			}
			if server.Name != "" {
				list = append(list, Contact{pod, server, last.at})
			}
		}
	}
	slices.SortFunc(list, func(a, b Contact) int {
		return cmp.Or(a.Pod.Compare(b.Pod), a.Server.Compare(b.Server), a.Last.Compare(b.Last))
	})
	return list
}
