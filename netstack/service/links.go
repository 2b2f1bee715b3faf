package service

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
)

// Linked returns the services of another namespace that a pod knows by a name of one label, as [Directory.Local] does for its own.
// Such a service has a domain in common with a service of the pod, and one of the two links to the other's namespace. If several
// namespaces offer the name, it returns none, since the pod could send a password to the wrong one.
func (d *Directory) Linked(client Pod, name string) (list []Service) {
	d.mu.RLock()
	defer d.mu.RUnlock()

	var domains []string
	candidates := map[api.Key]struct{}{}
	maps.Copy(candidates, d.linkingTo[client.Key.Namespace])
	for _, k := range d.selecting(client) {
		own := d.services[k].Local
		domains = append(domains, own.Domains...)
		for _, namespace := range own.Links {
			maps.Copy(candidates, d.servicesIn[namespace])
		}
	}

	isCommon := func(domain string) bool { return slices.Contains(domains, domain) }
	for k := range candidates {
		s := d.services[k]
		if k.Namespace == client.Key.Namespace || !slices.ContainsFunc(s.Local.Domains, isCommon) {
			continue
		}
		if s.Name == Hyphened(name) {
			list = append(list, s)
		} else if named, ok := d.local(s, name); ok {
			list = append(list, named)
		}
	}

	if slices.ContainsFunc(list, func(s Service) bool { return s.Namespace != list[0].Namespace }) {
		return nil
	}
	return list
}

// setLinks indexes the links of a service, before it changes.
func (d *Directory) setLinks(k api.Key, links []string) {
	for _, namespace := range d.services[k].Local.Links {
		remove(d.linkingTo, namespace, k)
	}
	for _, namespace := range links {
		add(d.linkingTo, namespace, k)
	}
}
