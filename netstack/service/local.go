package service

import (
	"slices"
	"strconv"
	"strings"
)

// LocalNames are further names of a service, which only the pods of its namespace know. All are in lower case.
type LocalNames struct {
	// Names lead to the same pods as the service's own name.
	Names []string
	// PodPrefixes, followed by a number from 1, lead to the pod in that place.
	PodPrefixes []string
	// Domains may follow any of these names, and the service's own, after a dot.
	Domains []string
	// Links lists the other namespaces with which the service shares names; see [SplitLink] and [Directory.Linked].
	Links []string `json:",omitempty"`
}

// Hyphened returns the name of an object for a name as Compose files write it.
func Hyphened(label string) string { return strings.ReplaceAll(label, "_", "-") }

// Local returns the services of a namespace that have a local name, which must be in lower case and lack the final dot. For the
// name of one pod, the service has no address, and that pod as its only endpoint.
func (d *Directory) Local(namespace, name string) (list []Service) {
	d.mu.RLock()
	defer d.mu.RUnlock()

	for k := range d.servicesIn[namespace] {
		if named, ok := d.local(d.services[k], name); ok {
			list = append(list, named)
		}
	}
	return list
}

// local returns the part of a service that has a local name.
func (d *Directory) local(s Service, name string) (Service, bool) {
	named, number := s.matchLocal(name)
	if named {
		return s, true
	}
	p, ok := d.numbered(s.Spec, number)
	if !ok {
		return Service{}, false
	}
	return Service{Spec: Spec{Key: s.Key}, Endpoints: []Endpoint{s.Endpoint(p)}}, true
}

// matchLocal reports whether a name is a local name of the whole service. If it names one pod, number is positive.
func (s Spec) matchLocal(name string) (named bool, number int) {
	if named, number = s.Local.match(name); named || number > 0 {
		return named, number
	}

	for _, domain := range s.Local.Domains {
		short, ok := strings.CutSuffix(name, "."+domain)
		if !ok {
			continue
		}
		if Hyphened(short) == s.Name {
			return true, 0
		}
		if named, number = s.Local.match(short); named || number > 0 {
			return named, number
		}
	}
	return false, 0
}

// match is [Spec.matchLocal] for a name without a domain.
func (l LocalNames) match(name string) (named bool, number int) {
	if slices.Contains(l.Names, name) {
		return true, 0
	}

	for _, prefix := range l.PodPrefixes {
		digits, ok := strings.CutPrefix(name, prefix)
		if !ok {
			continue
		}
		if n, _ := strconv.Atoi(digits); n > 0 && strconv.Itoa(n) == digits {
			return false, n
		}
	}
	return false, 0
}

// numbered returns the pod of a service with a number from 1, ready or not. The runs of a job share their numbers, so a pod
// that runs comes first.
func (d *Directory) numbered(s Spec, number int) (found Pod, ok bool) {
	if number < 1 {
		return Pod{}, false
	}

	for _, p := range d.podsOf(s) {
		fits := p.Parent != "" && p.Slot == number-1
		if fits && (!ok || (p.Running && !found.Running)) {
			found, ok = p, true
		}
	}
	return found, ok
}
