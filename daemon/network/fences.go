package network

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/fork"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// An address that a fork has looked up stays open for at least lookupKept. Beyond maxLookups of them, a fork opens no more.
const (
	lookupKept = time.Hour
	maxLookups = 1024
)

// fences holds the state from which the fences of forks follow.
type fences struct {
	forks map[string]fork.Fork // by name
	// lookups has the time of each last answer for an allowed host, by fork.
	lookups map[string]map[lookup]time.Time
	// links lists the links that the last plan has fenced, also if an earlier peer made that.
	links []string
}

type lookup struct {
	host    string
	address netip.Addr
}

// subscribe follows the Namespaces. changed is called when the fence of a pod, or the sites of a fork, may differ.
func (s *fences) subscribe(changed func()) *subscription {
	s.forks, s.lookups = map[string]fork.Fork{}, map[string]map[lookup]time.Time{}
	update := func(k api.Key, o *lifecycle.Object) {
		before := s.forks[k.Name]
		delete(s.forks, k.Name)
		if o != nil && !o.Deleted {
			if f, is := fork.Read(k.Name, o.Fields); is {
				f.Ends = time.Time{} // each deploy moves it
				s.forks[k.Name] = f
			}
		}

		after, is := s.forks[k.Name]
		if !is {
			delete(s.lookups, k.Name)
		}
		if !maps.Equal(before.Fields(), after.Fields()) {
			changed()
		}
	}
	return &subscription{kind: fork.Key("").Kind, update: update, known: func() (keys []api.Key) {
		for name := range s.forks {
			keys = append(keys, fork.Key(name))
		}
		return keys
	}}
}

// fence completes the entry of a pod. One with the mark is fenced even if this machine has not heard of its fork.
func (s *fences) fence(p *service.Pod, spec api.Fields) {
	f, inFork := s.forks[p.Namespace]
	p.Fenced = inFork || spec.Has(fork.WorkloadMark)
	for _, exit := range f.Exits {
		if exit.Host != "" {
			p.AllowedHosts = append(p.AllowedHosts, exit.Host)
		}
	}
}

// hides reports whether a site would open a fork to visitors that its settings don't admit.
func (s *fences) hides(site *lifecycle.Object) bool {
	f, inFork := s.forks[site.Key.Namespace]
	return inFork && !sitekind.IsInternal(site.Fields) && !f.MayServe(site.Fields)
}

// OpenFence lets the pods of a fork connect to the addresses of an allowed host. It returns when they can.
func (f *Follower) OpenFence(ctx context.Context, namespace, host string, addresses []netip.Addr) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	known, now := f.fences.lookups[namespace], time.Now()
	if known == nil {
		known = map[lookup]time.Time{}
		f.fences.lookups[namespace] = known
	}
	maps.DeleteFunc(known, func(_ lookup, at time.Time) bool { return now.Sub(at) > lookupKept })

	isNew := false
	for _, a := range addresses {
		_, has := known[lookup{host, a}]
		if has || len(known) < maxLookups {
			known[lookup{host, a}] = now
			isNew = isNew || !has
		}
	}
	if !isNew && f.enforced {
		return nil
	}
	return f.enforce(ctx)
}

// planFences returns the fences of this machine's pods. The caller holds f.mu.
func (f *Follower) planFences() (plan policy.Fences) {
	links := map[string][]string{} // by fork
	var fenced []string
	for _, p := range f.directory.FencedPods() {
		if p.Machine == f.cfg.Self || p.Home == f.cfg.Self {
			link := netstack.HostLink(f.cfg.Scope, p.ID)
			links[p.Namespace], fenced = append(links[p.Namespace], link), append(fenced, link)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(links)) {
		slices.Sort(links[name])
		plan.List = append(plan.List, policy.Fence{Namespace: name, Links: links[name], Rules: f.fenceRules(name)})
	}

	for _, link := range f.fences.links {
		if !slices.Contains(fenced, link) && f.leftovers.exists(link) && !f.isLifted(link) {
			plan.Shut = append(plan.Shut, link)
		}
	}
	f.fences.links = slices.Sorted(slices.Values(append(fenced, plan.Shut...)))
	slices.Sort(plan.Shut)
	return plan
}

// isLifted reports whether a link is that of a pod without a fence.
func (f *Follower) isLifted(link string) bool {
	return len(f.directory.PodsIf(func(p service.Pod) bool { return !p.Fenced && netstack.HostLink(f.cfg.Scope, p.ID) == link })) > 0
}

// fenceRules returns the destinations of a fork's pods.
func (f *Follower) fenceRules(name string) (rules []policy.OutsideRule) {
	add := func(to policy.Outside, ports ...policy.Port) {
		rules = append(rules, policy.OutsideRule{Name: fmt.Sprintf("%s/fence.%d", name, len(rules)), Outside: to, Ports: ports})
	}

	add(policy.Outside{Ranges: f.addressesIn(name)})
	if f.servesInternalSiteOf(name) { // the sites refuse its other requests
		self := single(netstack.MachineAddress(f.cfg.Own))
		add(policy.Outside{Ranges: []netip.Prefix{self}}, policy.Port{Protocol: netstack.ProtocolTCP, Port: httpPort})
	}

	for _, exit := range f.fences.forks[name].Exits {
		var ports []policy.Port
		if exit.Port != 0 {
			ports = []policy.Port{{Protocol: netstack.ProtocolTCP, Port: exit.Port}, {Protocol: netstack.ProtocolUDP, Port: exit.Port}}
		}
		switch {
		case exit.Project != "":
			add(policy.Outside{Ranges: f.addressesIn(exit.Project)}, ports...)
		case exit.Host != "":
			add(policy.Outside{Ranges: f.fences.addressesOf(name, exit.Host), Except: f.clusterRanges()}, ports...)
		default:
			add(policy.Outside{Ranges: []netip.Prefix{exit.Range}, Except: f.clusterRanges()}, ports...)
		}
	}
	return rules
}

// addressesOf returns the addresses that a fork has looked up for the hosts of a pattern, sorted.
func (s *fences) addressesOf(name, pattern string) (list []netip.Prefix) {
	for l := range s.lookups[name] {
		if service.MatchHost(pattern, l.host) {
			list = append(list, single(l.address))
		}
	}
	return sortedRanges(list)
}

// addressesIn returns the addresses of a namespace's pods and services, sorted.
func (f *Follower) addressesIn(namespace string) (list []netip.Prefix) {
	for _, p := range f.directory.PodsIf(func(p service.Pod) bool { return p.Namespace == namespace }) {
		if owner, _ := f.directory.Owner(p.Address); owner.Pod != nil && owner.Pod.Key == p.Key { // a member may report that of another
			list = append(list, single(p.Address), single(f.directory.Second(p)))
		}
	}
	for _, s := range f.directory.Services() {
		if s.Namespace == namespace && !s.Proxy.IsValid() {
			list = append(list, single(s.Address), single(netstack.ServiceSecondAddress(s.Address, s.Alias)))
		}
	}
	return sortedRanges(list)
}

// clusterRanges returns ranges that cover all pods and services.
func (f *Follower) clusterRanges() []netip.Prefix {
	list := []netip.Prefix{f.cfg.Cluster}
	for _, p := range f.directory.PodsIf(func(p service.Pod) bool { return !f.cfg.Cluster.Contains(p.Address) }) {
		list = append(list, single(p.Address))
	}
	return sortedRanges(list)
}

// servesInternalSiteOf reports whether a namespace has an internal site, and port 80 of this machine leads to the sites.
func (f *Follower) servesInternalSiteOf(namespace string) bool {
	for _, s := range f.served {
		if s.Internal && s.Namespace == namespace {
			return lackedSitePort(f.sites.Report(), f.host.entrances.Ports) != httpPort
		}
	}
	return false
}

// single returns the range of one address. It is not valid if the address is not.
func single(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// sortedRanges sorts a list, and removes its repeated and invalid ranges.
func sortedRanges(list []netip.Prefix) []netip.Prefix {
	list = slices.DeleteFunc(list, func(p netip.Prefix) bool { return !p.IsValid() })
	slices.SortFunc(list, netip.Prefix.Compare)
	return slices.Compact(list)
}
