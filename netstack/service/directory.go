package service

import (
	"maps"
	"net/netip"
	"slices"
	"sync"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/labels"
)

// Directory finds pods, services and machines by name and by address. Its methods may be called
// concurrently. Their results are never changed.
type Directory struct {
	mu       sync.RWMutex // guards the fields below
	synced   bool
	pods     map[api.Key]Pod
	services map[api.Key]Service
	machines map[string]Machine
	next     map[api.Key]bool // see setNext
	owners   map[netip.Addr]Owner
	// labelled holds the pods, and selectors the services that select pods, so that a change reads only those that it concerns.
	labelled, selectors labels.Index[api.Key]
	// servicesIn holds the services of each namespace, and linkingTo those with a link to it.
	servicesIn, linkingTo map[string]map[api.Key]struct{}
	// on holds the pods of each machine.
	on map[string]map[api.Key]struct{}
	// fenced lists the pods of forks by namespace.
	fenced map[string]map[api.Key]struct{}
}

// NewDirectory returns an empty Directory that is not synced.
func NewDirectory() *Directory {
	return &Directory{
		next: map[api.Key]bool{},
		pods: map[api.Key]Pod{}, services: map[api.Key]Service{}, machines: map[string]Machine{}, owners: map[netip.Addr]Owner{},
		labelled: labels.Index[api.Key]{}, selectors: labels.Index[api.Key]{},
		servicesIn: map[string]map[api.Key]struct{}{}, linkingTo: map[string]map[api.Key]struct{}{}, on: map[string]map[api.Key]struct{}{},
		fenced: map[string]map[api.Key]struct{}{},
	}
}

// Change is a change of the directory.
type Change struct {
	Pods         []Pod // new or changed
	GonePods     []api.Key
	Services     []Spec
	GoneServices []api.Key
	Machines     []Machine
	GoneMachines []string
	// Synced reports whether the directory is complete, so that missing objects don't exist.
	Synced bool
}

// Effect is the effect of a change on services.
type Effect struct {
	// Services lists the services that changed. Before or After has a zero Key if the service was
	// created or removed.
	Services []Difference
}

// Difference is one service before and after a change.
type Difference struct{ Before, After Service }

// Update applies a change.
func (d *Directory) Update(c Change) Effect {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.synced = c.Synced
	dirty := map[api.Key]bool{}
	for _, m := range c.Machines {
		d.setMachine(m, dirty)
	}
	for _, name := range c.GoneMachines {
		d.setMachine(Machine{Name: name}, dirty)
		delete(d.machines, name)
	}
	for _, p := range c.Pods {
		d.removePod(p.Key, dirty)
		d.addPod(p, dirty)
	}
	for _, k := range c.GonePods {
		d.removePod(k, dirty)
	}
	gone, before := d.changeSpecs(c, dirty)
	return d.settle(dirty, gone, before)
}

// changeSpecs applies changes of services, and returns their previous state.
func (d *Directory) changeSpecs(c Change, dirty map[api.Key]bool) (gone []api.Key, before map[api.Key]Service) {
	before = map[api.Key]Service{}
	note := func(k api.Key) {
		if _, ok := before[k]; !ok {
			before[k] = d.services[k]
		}
	}
	for _, s := range c.Services {
		note(s.Key)
		d.setNext(s.Key, s.Next, dirty)
		d.setLinks(s.Key, s.Local.Links)
		add(d.servicesIn, s.Namespace, s.Key)
		d.selectors.Remove(s.Key, d.services[s.Key].terms())
		if !s.Proxy.IsValid() {
			d.selectors.AddSelector(s.Key, s.terms())
		}
		d.services[s.Key] = Service{Spec: s, Endpoints: d.services[s.Key].Endpoints}
		dirty[s.Key] = true
	}
	for _, k := range c.GoneServices {
		note(k)
		d.setNext(k, nil, dirty)
		d.setLinks(k, nil)
		remove(d.servicesIn, k.Namespace, k)
		d.selectors.Remove(k, d.services[k].terms())
		delete(d.services, k)
		delete(dirty, k)
		gone = append(gone, k)
	}
	return gone, before
}

// settle updates the endpoints of the services that a change affects.
func (d *Directory) settle(dirty map[api.Key]bool, gone []api.Key, before map[api.Key]Service) Effect {
	var e Effect
	for _, k := range slices.SortedFunc(maps.Keys(dirty), api.Key.Compare) {
		now, ok := d.services[k]
		if !ok {
			continue
		}
		old, fresh := before[k]
		if !fresh {
			old = now
		}
		pods := d.podsOf(now.Spec)
		now.Endpoints, now.Fallback = d.endpoints(now.Spec, pods, laggards(pods), func(p Pod) bool { return p.Serving })
		now.Running, _ = d.endpoints(now.Spec, pods, noPod, func(p Pod) bool { return p.Serving || p.Running })
		now.Stopped = !slices.ContainsFunc(pods, func(p Pod) bool { return p.Wanted })
		now.Restarting = slices.ContainsFunc(pods, Pod.isRestarting) && !slices.ContainsFunc(pods, func(p Pod) bool { return p.Serving })
		d.services[k] = now
		d.own(old, now)
		if fresh || !slices.EqualFunc(old.Endpoints, now.Endpoints, Endpoint.equal) {
			e.Services = append(e.Services, Difference{old, now})
		}
	}
	for _, k := range gone {
		d.own(before[k], Service{})
		e.Services = append(e.Services, Difference{Before: before[k]})
	}
	return e
}

// own updates the owner of a service's addresses.
func (d *Directory) own(before, after Service) {
	was, now := Owner{Service: &before}, Owner{Service: &after}
	d.passOwner(before.Address, after.Address, was, now)
	d.passOwner(before.Alias, after.Alias, was, now)
}

// passOwner moves an owner from one address to another. Either may be zero. An alias that two objects claim belongs to the
// one that comes first; see [Directory.Aliases]. An IPv6 address that a member reports takes none from a manager's pod.
func (d *Directory) passOwner(before, after netip.Addr, was, now Owner) {
	if d.owners[before].id() == was.id() {
		delete(d.owners, before)
	}
	other, taken := d.owners[after]
	contested := taken && (after.Is4() || (now.isUntrusted() && !other.isUntrusted()))
	if after.IsValid() && (!contested || now.id() <= other.id()) {
		d.owners[after] = now
	}
}

func (o Owner) isUntrusted() bool { return o.Pod != nil && o.Pod.Untrusted }

func (o Owner) id() string {
	switch {
	case o.Pod != nil:
		return o.Pod.precedence()
	case o.Service != nil:
		return o.Service.ID
	}
	return o.Machine
}

// endpoints returns those pods of a service that have the best [Rank], and the others that are in doubt. wanted selects among
// the pods that are up to date. lags selects those that have yet to open their ports.
func (d *Directory) endpoints(s Spec, selected []Pod, lags func(Pod) bool, wanted func(Pod) bool) (best, fallback []Endpoint) {
	if s.Proxy.IsValid() {
		return []Endpoint{s.Endpoint(Pod{Address: s.Proxy})}, nil
	}

	var ranked [Unfit][]Pod
	for _, p := range selected {
		rank := d.rank(p, wanted(p))
		if rank < Starting && lags(p) {
			rank = Starting
		}
		if rank != Unfit {
			ranked[rank] = append(ranked[rank], p)
		}
	}

	for _, pods := range ranked[:Doubtful] {
		if len(pods) > 0 {
			return d.asEndpoints(s, pods), d.asEndpoints(s, ranked[Doubtful])
		}
	}
	return d.asEndpoints(s, ranked[Doubtful]), nil
}

// asEndpoints converts the pods of one rank.
func (d *Directory) asEndpoints(s Spec, pods []Pod) (list []Endpoint) {
	byDistance := d.heedsDistance(s, pods)
	for _, p := range pods {
		e := s.Endpoint(p)
		e.Second = d.second(p)
		e.Far = byDistance && d.machines[p.Machine].Far
		list = append(list, e)
	}
	return list
}

func (d *Directory) addPod(p Pod, dirty map[api.Key]bool) {
	d.pods[p.Key] = p
	d.labelled.Add(p.Key, p.terms())
	add(d.on, p.Machine, p.Key)
	if p.Fenced {
		add(d.fenced, p.Namespace, p.Key)
	}
	for _, a := range []netip.Addr{p.Address, p.Alias} {
		d.passOwner(netip.Addr{}, a, Owner{}, Owner{Pod: &p})
	}
	d.markServicesOf(p, dirty)
}

func (d *Directory) removePod(k api.Key, dirty map[api.Key]bool) {
	p, ok := d.pods[k]
	if !ok {
		return
	}
	delete(d.pods, k)
	d.labelled.Remove(k, p.terms())
	remove(d.on, p.Machine, k)
	remove(d.fenced, p.Namespace, k)
	for _, a := range []netip.Addr{p.Address, p.Alias} {
		if o := d.owners[a]; o.Pod != nil && o.Pod.Key == k {
			delete(d.owners, a)
		}
	}
	d.markServicesOf(p, dirty)
}

// markServicesOf marks the services that select a pod.
func (d *Directory) markServicesOf(p Pod, dirty map[api.Key]bool) {
	for _, k := range d.selecting(p) {
		dirty[k] = true
	}
}

func (d *Directory) setMachine(m Machine, dirty map[api.Key]bool) {
	old := d.machines[m.Name]
	owner := Owner{Machine: m.Name}
	d.passOwner(old.Address, m.Address, owner, owner)
	d.passOwner(old.Alias, m.Alias, owner, owner)
	d.machines[m.Name] = m
	if old.Doubtful == m.Doubtful && old.Far == m.Far && old.Near == m.Near && old.Address == m.Address {
		return
	}
	for _, p := range d.pods {
		if p.Machine == m.Name || p.Home == m.Name {
			d.markServicesOf(p, dirty)
		}
	}
}

func add(index map[string]map[api.Key]struct{}, under string, k api.Key) {
	if index[under] == nil {
		index[under] = map[api.Key]struct{}{}
	}
	index[under][k] = struct{}{}
}

func remove(index map[string]map[api.Key]struct{}, under string, k api.Key) {
	delete(index[under], k)
	if len(index[under]) == 0 {
		delete(index, under)
	}
}
