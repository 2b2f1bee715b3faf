package compose

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/compose/internal/proxy"
)

// choose returns the proxies of one kind that count: those of the projects that proxyVariable names, or else this project's own.
// One in an inactive profile yields to a selected one. It records those that are displaced, and may still be the real ones.
func (all *proxies) choose(p *conversion, matches func(proxy.Container) bool) []proxy.Container {
	if p.namesItself {
		return findContainers(append(slices.Clone(p.shared), p), matches)
	}

	shared, own := findContainers(p.shared, matches), findContainers([]*conversion{p}, matches)
	sharedRuns, ownRuns := slices.ContainsFunc(shared, isSelected), slices.ContainsFunc(own, isSelected)
	if len(shared) == 0 || (ownRuns && !sharedRuns) {
		all.displaced = append(all.displaced, shared...)
		return own
	}

	if ownRuns || !sharedRuns {
		all.displaced = append(all.displaced, own...)
	}
	for _, c := range containersAmong(p, p.source.Services, matches) {
		p.note("the settings of service %s don't count, since %s names another proxy; if both serve the public, add . to its list",
			c.Service.Name, proxyVariable)
	}
	return shared
}

func isSelected(c proxy.Container) bool {
	_, selected := c.Project.Services[c.Service.Name]
	return selected
}

// refuseDisplacedGuards refuses a project if a site serves a route that a displaced proxy may guard.
func refuseDisplacedGuards(p *conversion) {
	for _, c := range p.proxies.displaced {
		guards := p.guardsInCaddy
		if c.IsTraefik() {
			guards = p.guardsInTraefik
		}

		for _, name := range p.source.ServiceNames() {
			if !guards(c, name) {
				continue
			}

			at := place{p, "services." + name}
			if c.Project.Name == p.source.Name {
				at.refuse("labels", "service %s may guard these routes, but %s names another proxy; add . to its list, "+
					"or put %[1]s into a profile if it is only for development", c.Service.Name, proxyVariable)
			} else {
				at.refuse("labels", "service %s of project %s may guard these routes, but its profile is inactive; if it serves them, "+
					"set COMPOSE_PROFILES in the .env of that project, or else add . to %s", c.Service.Name, c.Project.Name, proxyVariable)
			}
			break
		}
	}
}

// guardsInCaddy reports whether the settings of a Caddy may restrict an address of a service that has a site.
func (p *conversion) guardsInCaddy(front proxy.Container, service string) bool {
	caddy, labels := proxy.ReadCaddy(front), p.proxies.routers[service].labels
	isGuarded := func(address string) bool {
		return p.Objects[siteKey(p.Namespace, proxy.CaddyHost(address))] != nil && caddy.Restriction(address) != ""
	}
	return slices.ContainsFunc(caddyBlocks(labels), func(block string) bool {
		return slices.ContainsFunc(proxy.List(labels[block]), isGuarded)
	})
}

// guardsInTraefik reports whether the entry points or the files of a Traefik may have a guard that a route of a service lacks.
func (p *conversion) guardsInTraefik(front proxy.Container, service string) bool {
	t, r := proxy.ReadTraefik(front), p.proxies.routers[service]
	to := proxy.Container{Service: p.source.Services[service], Project: p.source}
	if !t.Reaches(to) || t.Ignores(to.WithComposeLabels(labelsOf(to.Service))) != "" {
		return false
	}

	defined, files := maps.Clone(p.proxies.middlewares), routersOfFiles(t)
	maps.Copy(defined, t.Files)
	return slices.ContainsFunc(r.routes, func(route hostRoute) bool {
		a := t.Access(r.labels.Below(route.router), to)
		applied := r.middlewaresOf(route.router)
		lost := slices.DeleteFunc(a.Middlewares, func(name string) bool { // each proxy has its own files
			return slices.Contains(applied, name) && !strings.HasSuffix(name, "@file")
		})
		guardsHost := func(router string) bool {
			isPublic := !files.access[router].Private && !files.leadsToProxy(router)
			return isPublic && files.rule(router).MayMatch(route.host) && files.guards(router, defined)
		}
		return mayRestrict(t, a, to) || mayGuard(defined, strings.Join(lost, ","), true) || slices.ContainsFunc(files.names(), guardsHost)
	})
}
