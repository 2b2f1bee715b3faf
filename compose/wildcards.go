package compose

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/site"
)

// In Traefik, a router for *.example.com competes with those for shop.example.com by its priority. The site for that host takes all
// of its requests from the wildcard's site, so it needs the wildcard's guards, too.

// wildcardGuard is a route for a wildcard that may refuse visitors, with the arguments of [traefikRouter.serve].
type wildcardGuard struct {
	traefikRouter
	options routeOptions
	port    int
	tls     bool
}

func isWildcard(host string) bool { return strings.HasPrefix(host, "*.") }

// isBelow reports whether a host is one of those that a wildcard stands for.
func isBelow(host, wildcard string) bool { return !isWildcard(host) && site.Takes(host, wildcard) }

// extendWildcardGuards adds the guarded routes of wildcards to the sites of their hosts.
func extendWildcardGuards(p *conversion) {
	var additions []wildcardGuard
	for _, w := range p.wildcards {
		for _, host := range w.guardedHosts() {
			w.options.scope.Host = host
			additions = append(additions, w)
		}
	}

	for _, w := range additions {
		w.serve(&w.options, w.port, w.tls)
	}
}

// guardedHosts returns the hosts with a route that would get some of the wildcard's requests. It refuses the project if a route would
// get only such requests, and has other middlewares.
func (w wildcardGuard) guardedHosts() (hosts []string) {
	scope := w.options.scope
	for _, name := range w.service.source.ServiceNames() {
		other := w.service.proxies.routers[name]
		for _, route := range other.routes {
			overlaps, _ := w.overlaps(w.name, other, route.router)
			if !isBelow(route.host, scope.Host) || !overlaps || w.priority(w.name) < other.priority(route.router) {
				continue
			}

			takesAll := strings.HasPrefix(cmp.Or(route.prefix, "/"), scope.Prefix)
			switch {
			case takesAll && !slices.Equal(w.middlewaresOf(w.name), other.middlewaresOf(route.router)):
				w.service.refuse("labels."+w.name, "it also guards %s%s, which %s would serve without that guard; "+
					"remove that router, or give it a higher priority", route.host, route.prefix, route.router)
			case !takesAll && strings.HasPrefix(scope.Prefix, route.prefix):
				hosts = append(hosts, route.host)
			}
		}
	}
	return unique(hosts)
}

// middlewaresOf returns the middlewares of a router, after those of its entry points.
func (r *routers) middlewaresOf(router string) []string {
	return slices.Concat(r.access[router].Middlewares, proxy.List(r.labels[router+".middlewares"]))
}

// mayOutrankHosts reports whether a router for a wildcard ranks higher than by the wildcard alone. Otherwise a router for one of its
// hosts has the longer rule.
func (r *routers) mayOutrankHosts(router, wildcard string) bool {
	return r.priority(router) > len("Host(`"+wildcard+"`)")
}
