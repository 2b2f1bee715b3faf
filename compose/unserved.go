package compose

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/site"
)

// proxied describes how the labels of a service have a proxy lead visitors to it.
type proxied struct {
	// hosts holds the hosts of its routes, and whether they use HTTPS.
	hosts map[string]bool
	// dropped lists the routers that no site replaces.
	dropped []string
}

// proxiedOf reads the labels of a service that has been converted.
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
	return all
}

// leadsToContainer reports whether a block of Caddy's labels passes requests to the container that has them.
func leadsToContainer(block proxy.Settings) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(block)), func(value string) bool { return strings.Contains(value, "upstreams") })
}

// Unserved returns the routes in a service's labels that no site serves, in words such as "HTTPS for shop.example". A Site beside the
// files that leads to the service replaces all of them. Call it after [Project.Track], which may leave out more routes.
func (p *Project) Unserved(service string) []string {
	leadsThere := func(f api.Fields) bool { return slices.Contains(servicesOf(f), nameOf(service)) }
	sites := maps.Clone(p.Objects)
	for _, spec := range p.beside {
		if spec.Key.Kind == site.All().Kind && spec.Key.Namespace == p.Namespace && leadsThere(spec.Fields) {
			return nil
		}
		sites[spec.Key] = spec.Fields
	}

	wanted := p.Services[service].proxied
	lost := slices.Clone(wanted.dropped)
	for _, host := range slices.Sorted(maps.Keys(wanted.hosts)) {
		switch f := sites[siteKey(p.Namespace, host)]; {
		case !leadsThere(f):
			lost = append(lost, "the host "+host)
		case wanted.hosts[host] && len(f.Sub("spec.tls")) == 0:
			lost = append(lost, "HTTPS for "+host)
		}
	}
	return lost
}
