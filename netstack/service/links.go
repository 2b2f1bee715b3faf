package service

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// Linked returns the services of another namespace that a pod knows by a name of one label, as [Directory.Local] does for its own.
// Such a service has a domain in common with a service of the pod, and one of the two links to the other's namespace for that domain.
// If several namespaces offer the name, it returns none, since the pod could send a password to the wrong one.
// A link to a fork counts for nothing: it may be left from a deleted project of that name.
func (d *Directory) Linked(client Pod, name string) (list []Service) {
	d.mu.RLock()
	defer d.mu.RUnlock()

	var own []LocalNames
	candidates := map[api.Key]struct{}{}
	maps.Copy(candidates, d.linkingTo[client.Key.Namespace])
	for _, k := range d.selecting(client) {
		own = append(own, d.services[k].Local)
		for _, link := range d.services[k].Local.Links {
			namespace, _ := SplitLink(link)
			maps.Copy(candidates, d.servicesIn[namespace])
		}
	}

	for k := range candidates {
		s := d.services[k]
		isLinked := func(l LocalNames) bool {
			return l.linksTo(k.Namespace, s.Local) || s.Local.linksTo(client.Key.Namespace, l)
		}
		if k.Namespace == client.Key.Namespace || !slices.ContainsFunc(own, isLinked) {
			continue
		}
		if s.Name == Hyphened(name) {
			list = append(list, s)
		} else if named, ok := d.local(s, name); ok {
			list = append(list, named)
		}
	}

	list = slices.DeleteFunc(list, func(s Service) bool { return client.Fenced || len(d.fenced[s.Namespace]) > 0 })
	if slices.ContainsFunc(list, func(s Service) bool { return s.Namespace != list[0].Namespace }) {
		return nil
	}
	return list
}

// LinkedPairs returns the pairs of services in different namespaces that share their names, in no particular order. The first of
// each has the link.
func (d *Directory) LinkedPairs() (pairs [][2]Spec) {
	d.mu.RLock()
	defer d.mu.RUnlock()

	for namespace, linking := range d.linkingTo {
		for from := range linking {
			if from.Namespace == namespace || len(d.fenced[namespace])+len(d.fenced[from.Namespace]) > 0 {
				continue
			}
			for to := range d.servicesIn[namespace] {
				if d.services[from].Local.linksTo(namespace, d.services[to].Local) {
					pairs = append(pairs, [2]Spec{d.services[from].Spec, d.services[to].Spec})
				}
			}
		}
	}
	return pairs
}

// SplitLink returns the parts of a link of the form NAMESPACE/DOMAIN. A link without a domain is for all of them.
func SplitLink(link string) (namespace, domain string) {
	namespace, domain, _ = strings.Cut(link, "/")
	return namespace, domain
}

// linksTo reports whether a service has a link to a namespace for a domain that it shares with a service there.
func (l LocalNames) linksTo(namespace string, other LocalNames) bool {
	return slices.ContainsFunc(l.Domains, func(domain string) bool {
		linked := slices.Contains(l.Links, namespace+"/"+domain) || slices.Contains(l.Links, namespace)
		return linked && slices.Contains(other.Domains, domain)
	})
}

// setLinks indexes the links of a service, before it changes.
func (d *Directory) setLinks(k api.Key, links []string) {
	for _, link := range d.services[k].Local.Links {
		namespace, _ := SplitLink(link)
		remove(d.linkingTo, namespace, k)
	}
	for _, link := range links {
		namespace, _ := SplitLink(link)
		add(d.linkingTo, namespace, k)
	}
}
