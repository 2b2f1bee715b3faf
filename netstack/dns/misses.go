package dns

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

const (
	// keptMisses limits the missing names that are remembered for one pod.
	keptMisses = 32
	// Queries within lookupTime count as one lookup: a resolver asks for two types in each search domain.
	lookupTime = 2 * time.Second
	// A name is reported from its minLookups-th lookup, until it has had none for missAge.
	minLookups = 4
	missAge    = 2 * time.Minute
)

const kubernetesDomain = ".svc.cluster.local"

// MissingName is a name that a pod has looked up, and that the cluster does not have.
type MissingName struct {
	Pod           api.Key
	Name, Nearest string // both with the cluster's domain; Nearest is "" if no name is similar
	Lookups       int
	// Namespaces lists the namespaces that have the name, separated by spaces, if there are several. Nearest is then only an example.
	Namespaces string
	// Final says that the pod has found no other name since.
	Final bool
}

// misses remembers the names that pods did not find. The zero value is ready for use.
type misses struct {
	mu sync.Mutex
	of map[api.Key]map[string]miss // by pod and stem; repeated removes the old ones
}

type miss struct {
	lookups int
	last    time.Time // when the last lookup began
	final   bool      // whether no lookup has succeeded since
}

// note records the answer to a pod's query.
func (ms *misses) note(pod api.Key, q dns.Question, rcode int, now time.Time) {
	if q.Qtype != dns.TypeA && q.Qtype != dns.TypeAAAA {
		return
	}
	name := stem(q.Name, pod.Namespace)

	switch {
	case rcode == dns.RcodeSuccess:
		ms.forget(pod, name) // the earlier misses were steps through the search list
	case rcode == dns.RcodeNameError || !strings.Contains(name, "."): // many resolvers fail for a name without a dot
		ms.add(pod, name, now)
	}
}

func (ms *misses) forget(pod api.Key, name string) {
	ms.mu.Lock()
	defer ms.mu.Unlock()

	names := ms.of[pod]
	delete(names, name)
	for other, m := range names {
		m.final = false
		names[other] = m
	}
}

func (ms *misses) add(pod api.Key, name string, now time.Time) {
	ms.mu.Lock()
	defer ms.mu.Unlock()

	if ms.of == nil {
		ms.of = map[api.Key]map[string]miss{}
	}
	if ms.of[pod] == nil {
		ms.of[pod] = map[string]miss{}
	}

	names := ms.of[pod]
	m, known := names[name]
	if !known && len(names) == keptMisses {
		delete(names, rarest(names))
	}
	if !known || now.Sub(m.last) >= lookupTime {
		m.lookups, m.last = m.lookups+1, now
	}
	m.final = true
	names[name] = m
}

// rarest returns the oldest of the names with the fewest lookups. So a flood of random names evicts only its own.
func rarest(names map[string]miss) (name string) {
	var least miss
	for n, m := range names {
		if least.lookups == 0 || cmp.Or(cmp.Compare(m.lookups, least.lookups), m.last.Compare(least.last)) < 0 {
			name, least = n, m
		}
	}
	return name
}

// repeated returns the stems that pods keep missing, sorted. It forgets those without a recent lookup. See [Server.Misses] for failed.
func (ms *misses) repeated(now time.Time, failed map[api.Key]time.Time) (list []MissingName) {
	ms.mu.Lock()
	defer ms.mu.Unlock()

	for pod, names := range ms.of {
		since, hasFailed := failed[pod]
		if !hasFailed {
			since = now.Add(-missAge)
		}

		maps.DeleteFunc(names, func(_ string, m miss) bool { return !m.last.After(since) })
		if len(names) == 0 {
			delete(ms.of, pod)
		}
		for name, m := range names {
			if m.lookups >= minLookups || hasFailed {
				list = append(list, MissingName{Pod: pod, Name: name, Lookups: m.lookups, Final: m.final})
			}
		}
	}
	slices.SortFunc(list, func(a, b MissingName) int { return cmp.Or(a.Pod.Compare(b.Pod), cmp.Compare(a.Name, b.Name)) })
	return list
}

// stem returns a name without the search domains of a namespace, so that all queries of one lookup have the same stem.
func stem(name, namespace string) string {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	for {
		rest, ok := strings.CutSuffix(name, "."+netstack.Domain)
		if !ok {
			return name
		}

		name = rest
		for _, domain := range []string{"." + namespace + ".svc", "." + namespace + ".pod", ".svc"} {
			if short, ok := strings.CutSuffix(rest, domain); ok {
				name = short
				break
			}
		}
	}
}

// noteAnswer records the answer to a query, if a pod has sent it.
func (s *Server) noteAnswer(client netip.Addr, q, answer *dns.Msg, now time.Time) {
	if o, ok := s.cfg.Directory.Owner(client); ok && o.Pod != nil && len(q.Question) == 1 {
		s.misses.note(o.Pod.Key, q.Question[0], answer.Rcode, now)
		s.contacts.note(o.Pod.Key, q.Question[0], answer, now)
		s.noteFamily(o.Pod.Key, q.Question[0], answer, now)

		// A name without a dot, or one of Kubernetes, is most likely meant for the cluster, so the resolvers are not why it fails.
		name := stem(q.Question[0].Name, o.Pod.Namespace)
		if answer.Rcode == dns.RcodeServerFailure && strings.Contains(name, ".") && !strings.HasSuffix(name, kubernetesDomain) {
			s.unanswered.add(o.Pod.Key, now)
		}
	}
}

// Misses returns the names of the cluster that pods keep looking up without success. For the pods in failed, one lookup after the
// given time is enough.
func (s *Server) Misses(now time.Time, failed map[api.Key]time.Time) (list []MissingName) {
	repeated := s.misses.repeated(now, failed)
	if len(repeated) == 0 || !s.cfg.Directory.Synced() {
		return nil
	}

	nameless := func(s service.Service) bool { return s.Proxy.IsValid() && s.Pool != "" }
	services := slices.DeleteFunc(s.cfg.Directory.Services(), nameless)
	slices.SortFunc(services, func(a, b service.Service) int { return a.Key.Compare(b.Key) })
	for _, m := range repeated {
		if _, exists := s.zone.findShort(m.Name+".", m.Pod.Namespace, dns.Question{Qtype: dns.TypeAAAA}); exists {
			continue // it was created meanwhile
		}

		short, foreign := strings.CutSuffix(m.Name, kubernetesDomain)
		name, namespace, _ := strings.Cut(short, ".")
		wanted := api.Key{Namespace: cmp.Or(namespace, m.Pod.Namespace), Name: name}
		similar, ok := s.zone.nearest(wanted, withoutOwn(services, m.Pod))
		if !ok {
			similar, ok = s.zone.nearest(wanted, services)
		}
		isInNamespace := func(s service.Service) bool { return s.Namespace == namespace }
		isForCluster := ok || foreign || namespace == "" || slices.ContainsFunc(services, isInNamespace)
		if !isForCluster || strings.Contains(namespace, ".") {
			continue
		}

		if !foreign {
			m.Name = strings.TrimSuffix(serviceName(wanted), ".")
		}
		if ok {
			m.Nearest = strings.TrimSuffix(serviceName(similar), ".")
		}
		if ok && similar.Namespace != wanted.Namespace && namespace == "" {
			m.Namespaces = strings.Join(severalWith(name, services), " ")
		}
		if m.Name != m.Nearest {
			list = append(list, m)
		}
	}
	return list
}

// severalWith returns the namespaces that have a service with a name, sorted, or nil if there is at most one.
func severalWith(name string, services []service.Service) (namespaces []string) {
	for _, s := range services {
		if s.Name == name && !slices.Contains(namespaces, s.Namespace) {
			namespaces = append(namespaces, s.Namespace)
		}
	}
	if len(namespaces) < 2 {
		return nil
	}
	slices.Sort(namespaces)
	return namespaces
}

// withoutOwn returns the services that don't lead to a pod. It is more likely to mean another workload than its own.
func withoutOwn(services []service.Service, pod api.Key) []service.Service {
	return slices.DeleteFunc(slices.Clone(services), func(s service.Service) bool {
		return s.Namespace == pod.Namespace && slices.ContainsFunc(s.Endpoints, func(e service.Endpoint) bool { return e.Pod == pod.Name })
	})
}

// nearest returns a service with a similar name in the wanted namespace, or else one with the same name in another namespace.
// An unknown namespace must resemble that one, since it may be a top-level domain. Services that lead to no pod don't count.
func (z zone) nearest(wanted api.Key, services []service.Service) (api.Key, bool) {
	var names, namespaces []string
	known := false
	for _, s := range services {
		known = known || s.Namespace == wanted.Namespace
		if len(z.targets(s)) == 0 {
			continue
		}

		if s.Namespace == wanted.Namespace {
			names = append(names, s.Name)
		} else if s.Name == wanted.Name {
			namespaces = append(namespaces, s.Namespace)
		}
	}

	if name := api.Nearest(wanted.Name, names); name != "" {
		return api.Key{Namespace: wanted.Namespace, Name: name}, true
	}
	namespace := api.Nearest(wanted.Namespace, namespaces)
	if namespace == "" && known && len(namespaces) > 0 {
		namespace = namespaces[0]
	}
	return api.Key{Namespace: namespace, Name: wanted.Name}, namespace != ""
}
