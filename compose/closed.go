package compose

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/site"
)

// The target of a route that is left out may be a login in front of the host's other services. So those must not get its paths.

// denyAll is a range that matches no visitor, since no request comes from the unspecified address.
const denyAll = "::/128"

// closedPath is a path of a host that no route may serve, and the label that named it.
type closedPath struct {
	at          place
	label, host string
	path        proxy.Path
}

// close adds a route that refuses all visitors, unless the path has its own.
func (c closedPath) close() {
	fields := c.at.of.Objects[siteKey(c.at.of.Namespace, c.host)]
	routes := site.Routes(fields)
	if c.path.IsPublic() {
		return
	}

	at := routeAt(fields, c.path.Text)
	if c.path.IsPrefix {
		fields[at+".partial"] = "true"
	}
	if fields.Has(at + ".path") {
		return
	}
	fields[at+".path"], fields[at+".allow"] = api.Str(c.path.Text), api.List(denyAll)
	fields[at+".to"], fields[at+".noTimeout"] = fields[routes[0].At+".to"], "true"
	c.report()
}

// closeRoute makes the path's own route refuse all visitors.
func (c closedPath) closeRoute() {
	fields := c.at.of.Objects[siteKey(c.at.of.Namespace, c.host)]
	at := routeForAll
	if c.path.Text != "/" {
		at = routeAt(fields, c.path.Text)
	}

	fields[at+".to"] = cmp.Or(fields[at+".to"], fields[site.Routes(fields)[0].At+".to"])
	fields[at+".path"], fields[at+".allow"] = api.Str(c.path.Text), api.List(denyAll)
	if at == routeForAll {
		delete(fields, "spec.to")
	}
	c.report()
}

func (c closedPath) report() {
	c.at.omit(c.label, "%s%s answers 403, so that no other service gets these requests; to serve them, write a Site", c.host, c.path.Text)
}

// pathsLostTo returns the paths that a converted route would get from a router that is left out and leads elsewhere. whole reports
// that they can't be told from the route's own.
func (r *routers) pathsLostTo(heir *routers, route hostRoute, router string) (paths []proxy.Path, whole bool) {
	overlaps, _ := r.overlaps(router, heir, route.router)
	if !overlaps || r.priority(router) < heir.priority(route.router) || r.target(router) == heir.target(route.router) {
		return nil, false
	}

	rule, prefix := r.rule(router), cmp.Or(route.prefix, "/")
	if rule.MayTake(route.host, prefix) {
		return nil, true
	}
	return slices.DeleteFunc(rule.Paths(), func(path proxy.Path) bool {
		return !strings.HasPrefix(path.Text, prefix) || !rule.MayTake(route.host, path.Text)
	}), false
}

// closeLostPaths closes the paths that the routes of a service would get from a router that is left out. It reports whether it could.
func (r *routers) closeLostPaths(at place, heir *routers, router string) bool {
	getsTLS := r.usesTLS(router) || r.access[router].SomeTLS || (r.mayUseTLS(router) && r.rule(router).IsForSomePaths())
	proxyAnswers := strings.HasSuffix(r.target(router), "@internal") ||
		slices.ContainsFunc(proxy.List(r.labels[router+".middlewares"]), func(name string) bool {
			return !getsTLS && hasSetting(at.of.proxies.middlewares, middlewares+localName(name)+".redirectscheme.")
		})
	if proxyAnswers || strings.HasPrefix(router, "traefik.tcp.") {
		return true
	}

	for _, route := range heir.routes {
		paths, whole := r.pathsLostTo(heir, route, router)
		if whole {
			return false
		}
		for _, path := range paths {
			closedPath{at, router + ".rule", route.host, path}.close()
		}
	}
	return true
}

// closeRequests closes all that the routes of a service would get from a router that is left out, even a whole route.
func (r *routers) closeRequests(at place, heir *routers, router string) {
	rule := r.rule(router)
	for _, route := range heir.routes {
		_, covers := heir.overlaps(route.router, r, router)
		if covers && heir.priority(route.router) > r.priority(router) {
			continue // Traefik gives it these requests, too
		}

		prefix := cmp.Or(route.prefix, "/")
		if rule.MayTake(route.host, prefix) {
			closedPath{at, router + ".rule", route.host, proxy.Path{Text: prefix}}.closeRoute()
			continue
		}
		for _, path := range rule.Paths() {
			if strings.HasPrefix(path.Text, prefix) && rule.MayTake(route.host, path.Text) {
				closedPath{at, router + ".rule", route.host, path}.close()
			}
		}
	}
}

// closeLostBlocks does what closeLostPaths does for the site of a block of Caddy, and the other blocks for its host that are left out.
func (s *service) closeLostBlocks(block, host string) {
	for _, name := range s.proxies.withRoutes(s.source) {
		labels := s.proxies.routers[name].labels
		for _, other := range caddyBlocks(labels) {
			if s.servesBlock(name, other) {
				continue
			}

			var paths []proxy.Path
			for _, address := range proxy.List(labels[other]) {
				if takesRequests(host, address, false) {
					paths = append(paths, proxy.CaddyPaths(address, labels.Below(other))...)
				}
			}
			if slices.ContainsFunc(paths, proxy.Path.CoversAll) {
				s.refuse("labels."+block, "the block %s of service %s also gets requests for %s, and would be lost; "+
					"remove the labels, and write a Site", other, name, host)
				return
			}
			for _, path := range paths {
				closedPath{place{s.conversion, "services." + name + ".labels"}, other, host, path}.close()
			}
		}
	}
}
