package compose

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/site"
)

// proxied describes how proxies lead visitors to a service.
type proxied struct {
	// hosts holds the hosts of its routes, and whether they use HTTPS.
	hosts map[string]bool
	// dropped lists the routers that no site replaces.
	dropped []string
	// mayBeBehind implements [Project.MayBeBehind]. It reads files, which only a takeover needs.
	mayBeBehind func(front string) bool
}

// proxiedOf finds the routes to a service that has been converted, and reports those of the proxies' files that are lost.
func (p *conversion) proxiedOf(name string) proxied {
	r, all := p.proxies.routers[name], proxied{hosts: map[string]bool{}}
	for _, router := range slices.Concat(r.names(), slices.Sorted(maps.Keys(r.ruleless))) {
		if !r.ignored && !slices.Contains(r.converted, router) {
			all.dropped = append(all.dropped, "the router "+router[strings.LastIndex(router, ".")+1:])
		}
	}

	if r.unlabelled && !r.ignored {
		all.dropped = append(all.dropped, "the host of the proxy's defaultRule")
	}

	for _, route := range r.routes {
		host := strings.ToLower(route.host)
		all.hosts[host] = all.hosts[host] || r.usesTLS(route.router)
	}
	for _, block := range caddyBlocks(r.labels) {
		for _, address := range proxy.List(r.labels[block]) {
			if host := proxy.CaddyHost(address); host != "" && leadsToContainer(r.labels.Below(block)) {
				all.hosts[host] = all.hosts[host] || !strings.HasPrefix(address, "http://")
			}
		}
	}

	for _, t := range p.proxies.traefiks {
		all.addFileRouters(p, t, name)
	}
	all.mayBeBehind = func(front string) bool { return p.mayBeBehind(name, front) }
	return all
}

// addFileRouters adds the routers of a file provider that lead to a service. They are lost unless its labels serve the same requests.
func (all *proxied) addFileRouters(p *conversion, t *proxy.Traefik, service string) {
	files := routersOfFiles(t)
	for _, router := range files.names() {
		if !p.dependsOnRouter(service, t, router) {
			continue
		}

		scopes := files.rule(router).Scopes()
		if len(scopes) > 0 && files.access[router].Closed == "" && p.proxies.routers[service].servesAll(scopes) {
			for _, scope := range scopes {
				all.hosts[scope.Host] = all.hosts[scope.Host] || files.usesTLS(router)
			}
			continue
		}

		name := "the router " + router[strings.LastIndex(router, ".")+1:]
		all.dropped = append(all.dropped, name)
		if !p.hasWrittenSite(service) {
			place{p, "services"}.omit(service, "no site serves %s of service %s, with %s; write a Site (see `peer explain site`)",
				name, t.Name(), files.labels[router+".rule"])
		}
	}
}

// dependsOnRouter reports whether a router of a file provider leads to a service, but only in Docker.
func (p *conversion) dependsOnRouter(service string, t *proxy.Traefik, router string) bool {
	front, to := t.Container(), proxy.Container{Service: p.source.Services[service], Project: p.source}
	if !front.Reaches(to) {
		return false
	}

	hosts, services := t.Upstreams(router)
	_, selected := p.source.Services[t.Name()]
	stays := selected && front.Project.Name == p.source.Name // it still finds hosts, but no labels
	if !stays && to.IsAmong(hosts) {
		return true
	}

	r := p.proxies.routers[service]
	protocol, _, _ := strings.Cut(router, "routers.")
	declared := r.labels.Names(protocol + "services")
	if len(declared) == 0 {
		declared = []string{proxy.Normalize(r.implicit)}
	}
	return !r.ignored && slices.ContainsFunc(declared, func(name string) bool { return slices.Contains(services, name) })
}

// servesAll reports whether the converted routers get all requests in some scopes.
func (r *routers) servesAll(scopes []proxy.Scope) bool {
	for _, s := range scopes {
		covers := func(route hostRoute) bool {
			return route.host == s.Host && strings.HasPrefix(cmp.Or(s.Prefix, "/"), route.prefix)
		}
		if !slices.ContainsFunc(r.routes, covers) {
			return false
		}
	}
	return true
}

// leadsToContainer reports whether a block of Caddy's labels passes requests to the container that has them.
func leadsToContainer(block proxy.Settings) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(block)), func(value string) bool { return strings.Contains(value, "upstreams") })
}

// Unserved returns the routes to a service, in its labels or in Traefik's files, that no site serves. It uses words such as "HTTPS for
// shop.example". Its x-site, or a Site beside the files that leads to it, replaces all of them. Call it after [Project.Track], which may
// leave out more routes.
func (p *Project) Unserved(service string) []string {
	if p.hasWrittenSite(service) {
		return nil
	}

	sites := maps.Clone(p.Objects)
	for _, spec := range p.beside {
		sites[spec.Key] = spec.Fields
	}

	wanted := p.Services[service].proxied
	lost := slices.Clone(wanted.dropped)
	for _, host := range slices.Sorted(maps.Keys(wanted.hosts)) {
		key := siteKey(p.Namespace, host)
		switch f := sites[key]; {
		case !slices.Contains(servicesOf(f), nameOf(service)):
			lost = append(lost, "the host "+host)
		case wanted.hosts[host] && !hasHTTPS(key, f):
			lost = append(lost, "HTTPS for "+host)
		}
	}
	return lost
}

// hasWrittenSite reports whether a service has x-site, or a Site beside the files leads to it.
func (p *Project) hasWrittenSite(service string) bool {
	hasExtension := slices.ContainsFunc(p.served, func(s servedHost) bool { return s.service == service && s.setting == siteExtension })
	return hasExtension || slices.ContainsFunc(p.beside, func(spec api.Spec) bool {
		isSite := spec.Key.Kind == site.All().Kind && spec.Key.Namespace == p.Namespace
		return isSite && slices.Contains(servicesOf(spec.Fields), nameOf(service))
	})
}

// MayBeBehind reports whether front, a proxy or tunnel that is left out, may have a route to a service that [Project.Unserved] doesn't
// know. That is so if its settings name the service. If they don't show all routes, it is also so for the services that front depends
// on, and for all others but backends, such as a database.
func (p *Project) MayBeBehind(service, front string) bool {
	s, selected := p.Services[service]
	return selected && s.proxied.mayBeBehind(front)
}

func (p *conversion) mayBeBehind(service, front string) bool {
	from := proxy.Container{Service: p.source.DisabledServices[front], Project: p.source, Computer: p.computer}
	to := proxy.Container{Service: p.source.Services[service], Project: p.source}
	hosts, complete := from.OtherUpstreams()
	if named := to.IsAmong(hosts); named || complete {
		return named
	}

	_, awaited := from.Service.DependsOn[service]
	_, announced := to.Service.Environment["VIRTUAL_HOST"] // to nginx-proxy
	return awaited || announced || !p.isBackend(service)
}

// isBackend reports whether a selected service depends on a service.
func (p *conversion) isBackend(service string) bool {
	for _, s := range p.source.Services {
		if _, depends := s.DependsOn[service]; depends {
			return true
		}
	}
	return false
}
