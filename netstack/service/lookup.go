package service

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/labels"
)

// Synced reports whether the directory is complete, so that missing objects don't exist.
func (d *Directory) Synced() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.synced
}

// Pod returns the pod with a name.
func (d *Directory) Pod(k api.Key) (Pod, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	p, ok := d.pods[k]
	return p, ok
}

// Service returns the service with a name.
func (d *Directory) Service(k api.Key) (Service, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	s, ok := d.services[k]
	return s, ok
}

// Named returns the service with a name, or the deployment if there is no such service. In both cases, PodNames are
// those of the deployment.
func (d *Directory) Named(namespace, name string) (s Service, ok bool) {
	deployment, deployed := d.Service(api.Key{Kind: "Deployment", Namespace: namespace, Name: name})
	s, ok = d.Service(api.Key{Kind: "Service", Namespace: namespace, Name: name})
	if !ok {
		return deployment, deployed
	}

	s.PodNames = cmp.Or(s.PodNames, deployment.PodNames)
	return s, true
}

// HasNamespace reports whether a namespace has a pod or a service.
func (d *Directory) HasNamespace(name string) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return len(d.labelled[labels.Term{Scope: name}])+len(d.servicesIn[name]) > 0
}

// Machine returns the machine with a name.
func (d *Directory) Machine(name string) (Machine, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	m, ok := d.machines[name]
	return m, ok
}

// Machines returns all machines, sorted by name.
func (d *Directory) Machines() []Machine {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return slices.SortedFunc(maps.Values(d.machines), func(a, b Machine) int { return strings.Compare(a.Name, b.Name) })
}

// Owner returns the owner of an address.
func (d *Directory) Owner(a netip.Addr) (Owner, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	o, ok := d.owners[a]
	return o, ok
}

// Services returns all services, sorted by key.
func (d *Directory) Services() []Service {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return slices.SortedFunc(maps.Values(d.services), func(a, b Service) int { return a.Compare(b.Key) })
}

// HasServices reports whether there is any service.
func (d *Directory) HasServices() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return len(d.services) > 0
}

// Pods returns all pods, sorted by key.
func (d *Directory) Pods() []Pod { return d.PodsIf(func(Pod) bool { return true }) }

// PodsIf returns the wanted pods, sorted by key. wanted must not call the directory.
func (d *Directory) PodsIf(wanted func(Pod) bool) (list []Pod) {
	d.mu.RLock()
	defer d.mu.RUnlock()

	for _, p := range d.pods {
		if wanted(p) {
			list = append(list, p)
		}
	}
	slices.SortFunc(list, func(a, b Pod) int { return a.Compare(b.Key) })
	return list
}

// FencedPods returns the pods of forks, in no particular order.
func (d *Directory) FencedPods() (list []Pod) {
	d.mu.RLock()
	defer d.mu.RUnlock()

	for _, keys := range d.fenced {
		for k := range keys {
			list = append(list, d.pods[k])
		}
	}
	return list
}

// PodsOn returns the addresses of a machine's pods, also the second ones, sorted.
func (d *Directory) PodsOn(machine string) []netip.Addr {
	d.mu.RLock()
	defer d.mu.RUnlock()
	var list []netip.Addr
	for k := range d.on[machine] {
		for _, a := range []netip.Addr{d.pods[k].Address, d.second(d.pods[k])} {
			if a.IsValid() {
				list = append(list, a)
			}
		}
	}
	slices.SortFunc(list, netip.Addr.Compare)
	return slices.Compact(list)
}

// ServicesOf returns the services that select a pod, ready or not.
func (d *Directory) ServicesOf(k api.Key) []Service {
	d.mu.RLock()
	defer d.mu.RUnlock()
	p, ok := d.pods[k]
	if !ok {
		return nil
	}
	var list []Service
	for _, service := range d.selecting(p) {
		list = append(list, d.services[service])
	}
	return list
}

// Snapshot returns the change that makes an empty directory a copy of this one.
func (d *Directory) Snapshot() Change {
	d.mu.RLock()
	defer d.mu.RUnlock()

	all := Change{Synced: d.synced, Pods: slices.Collect(maps.Values(d.pods)), Machines: slices.Collect(maps.Values(d.machines))}
	for _, s := range d.services {
		all.Services = append(all.Services, s.Spec)
	}
	return all
}
