package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/site"
)

// A proxy spreads a route's requests over the containers of several services: Traefik if they declare the same service, and Caddy if they
// have the same address. Here such services are a pool, and the route is split among them.

// caddyPool returns the pool of a service's blocks for a host: the scheme by which its site would serve them.
func caddyPool(labels map[string]string, host string) string {
	for _, block := range caddyBlocks(labels) {
		for _, address := range proxy.List(labels[block]) {
			if proxy.CaddyHost(address) == host && !strings.HasPrefix(address, "http://") {
				return "https"
			}
		}
	}
	return "http"
}

// claim says that a label sends the requests for a path of a host to a port of its service.
type claim struct {
	servedHost
	path string
	port int
	// pool names the service in Traefik, or comes from caddyPool.
	pool string
}

// sharersOf returns the other selected services whose labels declare a service of Traefik, such as traefik.http.services.web.
func (p *conversion) sharersOf(service, pool string) (names []string) {
	for _, name := range p.source.ServiceNames() {
		if r := p.proxies.routers[name]; name != service && !r.ignored && r.labels.Enabled(pool) {
			names = append(names, name)
		}
	}
	return names
}

// joinPools declares the ports at which the service gets the requests for the routers of others. It returns the labels that it used.
func (s *service) joinPools(own *routers) (used []string) {
	for _, key := range slices.Sorted(maps.Keys(own.labels)) {
		m := traefikPort().FindStringSubmatch(key)
		if m == nil || own.ignored {
			continue
		}

		pool := key[:len(key)-len(portSetting)]
		hasRouter := func(name string) bool { return len(s.proxies.routers[name].routersTo(pool)) > 0 }
		if port := own.portOf(pool); port != 0 && len(own.routersTo(pool)) == 0 && slices.ContainsFunc(s.sharersOf(s.in.Name, pool), hasRouter) {
			s.sitePort(port)
			used = append(used, key)
		}
	}
	return used
}

// claimForSharers gives a claim of a router to the services that share its pool.
func (r traefikRouter) claimForSharers(c claim) {
	s := r.service
	for _, name := range s.sharersOf(s.in.Name, c.pool) {
		other := s.proxies.routers[name]
		theirs := other.routersTo(c.pool)
		switch {
		case !maps.Equal(withoutServer(other.labels.Below(c.pool)), withoutServer(r.labels.Below(c.pool))):
			s.lose(c.servedHost, fmt.Sprintf("service %s declares %s with other settings; rename one", name, c.pool))
		case slices.Contains(theirs, r.name): // it has its own claim
		case len(theirs) > 0:
			s.lose(c.servedHost, fmt.Sprintf("service %s declares %s for other routers, so the two would get each other's requests; "+
				"rename one, or give both the same routers", name, c.pool))
		default:
			shared := c
			shared.service, shared.port = name, other.portOf(c.pool)
			s.proxies.claims = append(s.proxies.claims, shared)
		}
	}
}

// withoutServer removes the port from the settings of a service of Traefik, in place.
func withoutServer(settings proxy.Settings) proxy.Settings {
	delete(settings, portSetting[1:])
	return settings
}

// splitRoutes divides each route that several services claim among them, by their replicas.
func splitRoutes(p *conversion) {
	byRoute := map[[2]string][]claim{}
	for _, c := range p.proxies.claims {
		route := [2]string{c.host, c.path}
		isNew := !slices.ContainsFunc(byRoute[route], func(other claim) bool { return other.service == c.service })
		if isNew {
			byRoute[route] = append(byRoute[route], c)
		}
	}

	for _, c := range p.proxies.claims {
		if claims := byRoute[[2]string{c.host, c.path}]; len(claims) > 1 && claims[0].service == c.service {
			p.split(claims)
		}
	}
}

// split divides one route among the services of some claims.
func (p *conversion) split(claims []claim) {
	first := claims[0]
	total := p.replicasOf(first.service)
	for _, c := range claims[1:] {
		switch {
		case c.pool != first.pool:
			p.lose(first.servedHost, fmt.Sprintf("the labels of service %s ask for the same requests; "+
				"give each its own host or path, or give both the same service in Traefik or the same scheme in Caddy", c.service))
			return
		case c.port != first.port || c.port == 0:
			p.lose(first.servedHost, fmt.Sprintf("it shares its requests with service %s; name the same port for both", c.service))
			return
		}
		total += p.replicasOf(c.service)
	}

	f := p.Objects[siteKey(p.Namespace, first.host)]
	for _, r := range site.Routes(f) {
		if r.Path != first.path || len(r.Weights) == 0 {
			continue
		}
		f[r.At+".to"] = api.Str(nameOf(first.service) + ":" + r.Port)
		for _, c := range claims[1:] {
			f[api.Child(r.At+".split", nameOf(c.service))] = api.Int(100 * p.replicasOf(c.service) / total)
		}
	}
}

// replicasOf returns the replicas of a selected service. One without any counts as one, so that it gets requests once it is scaled.
func (p *conversion) replicasOf(service string) int {
	s := p.source.Services[service]
	return max(s.GetScale(), 1)
}

// lostInService describes a setting of the router's service in Traefik that a site can't honour, or returns "". The others are named as
// left out: they choose among healthy servers, or tune the connections to them.
func (r traefikRouter) lostInService(pool string) string {
	s, balancer := r.service, r.labels.Below(pool+".loadbalancer")
	isShared := len(s.sharersOf(s.in.Name, pool)) > 0
	hasSeveralPods := isShared || s.out.Int("spec.replicas") > 1 || s.out.Bool("spec.perMachine")

	setting := ""
	switch pass, isSet := balancer["passhostheader"]; {
	case isSet && !proxy.IsTrue(pass):
		setting = "passhostheader=" + pass
	case balancer.Enabled("proxyprotocol"):
		setting = "proxyprotocol"
	case hasSeveralPods && balancer.Enabled("sticky.cookie"):
		setting = "sticky"
	case hasSeveralPods && balancer["strategy"] == "hrw": // which keeps a client with one server
		setting = "strategy=hrw"
	default:
		return ""
	}
	return fmt.Sprintf("a site has no counterpart for %s.loadbalancer.%s; remove it if the service can do without", pool, setting)
}
