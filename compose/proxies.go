package compose

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/compose/internal/proxy"
)

// proxies holds the reverse proxies of a project and of the shared ones, and their view of all these services. Those that are left out
// count, too.
type proxies struct {
	traefiks   []*proxy.Traefik // never empty
	caddies    []*proxy.Caddy
	containers []proxy.Container // of both
	// displaced lists the proxies that don't count, since another project has one of their kind.
	displaced []proxy.Container
	routers   map[string]*routers // by service; that of a shared project is PROJECT/SERVICE
	// shared lists the projects of proxyVariable. Their routers are never converted, but may guard a host.
	shared []*types.Project
	// middlewares holds the labels that define Traefik's middlewares.
	middlewares proxy.Settings
	// email is the address that the proxy has for ACME. It counts only with proxyVariable, since earlier releases ordered nothing for it.
	email   string
	ofCaddy proxy.CaddyOptions

	// The conversion of the services adds these, for finishSites.
	claims []claim
	trusts []trust
}

// readProxies needs the project as Docker would run it: with its profiles, and with the services of [Options.Without].
func readProxies(p *conversion) *proxies {
	all := &proxies{routers: map[string]*routers{}, middlewares: proxy.Settings{}}
	for _, c := range all.choose(p, proxy.Container.IsCaddy) {
		all.caddies, all.containers = append(all.caddies, proxy.ReadCaddy(c)), append(all.containers, c)
	}
	for _, c := range all.choose(p, proxy.Container.IsTraefik) {
		all.traefiks, all.containers = append(all.traefiks, proxy.ReadTraefik(c)), append(all.containers, c)
	}
	if len(all.traefiks) == 0 {
		all.traefiks = []*proxy.Traefik{{}}
	}

	var running, disabled []string
	for _, project := range p.withShared() {
		prefix := ""
		if project != p {
			prefix, all.shared = project.source.Name+"/", append(all.shared, project.source)
		}

		for _, name := range slices.Sorted(maps.Keys(project.source.AllServices())) {
			key := prefix + name
			s, isSelected := project.source.Services[name]
			if isSelected {
				running = append(running, key)
			} else {
				s, disabled = project.source.DisabledServices[name], append(disabled, key)
			}
			all.routers[key] = readRouters(proxy.Container{Service: s, Project: project.source}, all.traefiks)
		}
	}

	all.closeNamesakes(running)
	all.defineMiddlewares(running, disabled)

	labels := map[string]proxy.Settings{}
	for name, r := range all.routers {
		labels[name] = r.labels
	}
	all.ofCaddy = proxy.ResolveCaddy(all.caddies, labels)
	if value(p.proxyProject) != "" {
		all.email = all.findEmail(p.shared)
	}
	return all
}

// defineMiddlewares collects the middlewares of services and files. Those of running services take precedence.
func (all *proxies) defineMiddlewares(running, disabled []string) {
	sources := all.labelsInEffect(running)
	for _, t := range all.traefiks {
		sources = append(sources, t.Files)
	}

	definitions := middlewaresIn(all.labelsInEffect(disabled))
	maps.Copy(definitions, middlewaresIn(sources))
	for name, settings := range definitions {
		for setting, value := range settings {
			all.middlewares[middlewares+name+"."+setting] = value
		}
	}
}

// findEmail returns the ACME_EMAIL of a shared project, or else the address that a proxy has at Let's Encrypt, or "".
func (all *proxies) findEmail(shared []*conversion) string {
	found := []string{all.ofCaddy.Email()}
	for _, project := range shared {
		if email, isSet := project.source.Environment[emailVariable]; isSet {
			return email
		}
	}
	for _, t := range all.traefiks {
		found = append(found, t.Email())
	}
	return cmp.Or(found...)
}

// reach reports whether some proxy can connect to a service of a project.
func (all *proxies) reach(project *types.Project, service string) bool {
	to := proxy.Container{Service: project.Services[service], Project: project}
	return slices.ContainsFunc(all.containers, func(c proxy.Container) bool { return c.Reaches(to) })
}

// withRoutes returns the names of the selected services, and of those of the shared projects.
func (all *proxies) withRoutes(own *types.Project) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all.routers)), func(name string) bool {
		_, leftOut := own.DisabledServices[name]
		return leftOut
	})
}

// findContainers returns the selected services that match, or else the matching ones of other profiles.
func findContainers(projects []*conversion, matches func(proxy.Container) bool) (found []proxy.Container) {
	for _, p := range projects {
		found = append(found, containersAmong(p, p.source.Services, matches)...)
	}
	if len(found) > 0 {
		return found
	}

	for _, p := range projects {
		for _, c := range containersAmong(p, p.source.DisabledServices, matches) {
			c.Service.Environment, c.Unreadable = p.environmentOf(c.Service)
			found = append(found, c)
		}
	}
	return found
}

// omitProxyAliases reports the names by which services reached a proxy that does not run as a part of the project.
func omitProxyAliases(p *conversion) {
	for _, c := range p.proxies.containers {
		name := c.Service.Name
		if c.Project.Name != p.source.Name {
			name = c.Project.Name + "/" + name
		}
		if _, runs := p.source.Services[name]; runs {
			continue
		}

		for network, n := range c.Service.Networks {
			if aliases := value(n).Aliases; len(aliases) > 0 && p.isOn(c.Project.Networks[network].Name) {
				place{p, "services." + name}.omit("networks."+network+".aliases", "the proxy's names are gone (%s), so pods ask DNS for them; "+
					"to lead one to the sites, give its clients extra_hosts: [\"%s:host-gateway\"]", strings.Join(aliases, ", "), aliases[0])
			}
		}
	}
}

// isOn reports whether a selected service is on the network with a name in Docker.
func (p *conversion) isOn(network string) bool {
	for _, s := range p.source.Services {
		for key := range s.Networks {
			if p.source.Networks[key].Name == network {
				return true
			}
		}
	}
	return false
}

func containersAmong(p *conversion, services types.Services, matches func(proxy.Container) bool) (found []proxy.Container) {
	for _, name := range slices.Sorted(maps.Keys(services)) {
		c := proxy.Container{Service: services[name], Project: p.source, Computer: p.computer, BoundTo: boundTo(p.source, services[name])}
		if matches(c) {
			found = append(found, c)
		}
	}
	return found
}

// labelsInEffect returns the labels of each service that a Traefik reads.
func (all *proxies) labelsInEffect(services []string) (list []proxy.Settings) {
	for _, name := range services {
		if r := all.routers[name]; !r.ignored {
			list = append(list, r.labels)
		}
	}
	return list
}

// middlewaresIn returns the settings of middlewares by their names. As in Traefik, one with two different definitions has none.
func middlewaresIn(sources []proxy.Settings) map[string]proxy.Settings {
	found := map[string]proxy.Settings{}
	for _, labels := range sources {
		for _, name := range labels.Names("traefik.http.middlewares") {
			settings := labels.Below(middlewares + name)
			if earlier, ok := found[name]; ok && !maps.Equal(earlier.LowerCase(), settings.LowerCase()) {
				settings = nil
			}
			found[name] = settings
		}
	}
	return found
}

// closeNamesakes closes the routers that two services define differently. Traefik drops both.
func (all *proxies) closeNamesakes(services []string) {
	owners := map[string][]*routers{}
	for _, name := range services {
		if r := all.routers[name]; !r.ignored {
			for router := range r.access {
				owners[router] = append(owners[router], r)
			}
		}
	}

	for router, list := range owners {
		first := list[0].labels.Below(router)
		if slices.ContainsFunc(list, func(r *routers) bool { return !maps.Equal(r.labels.Below(router), first) }) {
			for _, r := range list {
				r.close(router, "another service has a different router of this name; rename one")
			}
		}
	}
}
