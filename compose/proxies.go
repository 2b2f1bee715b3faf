package compose

import (
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/compose/internal/proxy"
)

// proxies holds a project's reverse proxies, and their view of its services. Those that are left out count, too.
type proxies struct {
	traefiks []*proxy.Traefik // never empty
	caddies  []*proxy.Caddy
	routers  map[string]*routers // by service
	// middlewares holds the labels that define Traefik's middlewares.
	middlewares proxy.Settings
}

// readProxies needs the project as Docker would run it: with its profiles, and with the services of [Options.Without].
func readProxies(p *conversion) *proxies {
	all := &proxies{routers: map[string]*routers{}, middlewares: proxy.Settings{}}
	for _, c := range findContainers(p, proxy.Container.IsCaddy) {
		all.caddies = append(all.caddies, proxy.ReadCaddy(c))
	}
	for _, c := range findContainers(p, proxy.Container.IsTraefik) {
		all.traefiks = append(all.traefiks, proxy.ReadTraefik(c))
	}
	if len(all.traefiks) == 0 {
		all.traefiks = []*proxy.Traefik{{}}
	}

	for name, s := range p.source.AllServices() {
		all.routers[name] = readRouters(s, p.source.Name, all.traefiks)
	}
	all.closeNamesakes(p.source.ServiceNames())

	running := all.labelsInEffect(p.source.Services)
	for _, t := range all.traefiks {
		running = append(running, t.Files)
	}
	definitions := middlewaresIn(all.labelsInEffect(p.source.DisabledServices))
	maps.Copy(definitions, middlewaresIn(running))
	for name, settings := range definitions {
		for setting, value := range settings {
			all.middlewares[middlewares+name+"."+setting] = value
		}
	}
	return all
}

// findContainers returns the selected services that match, or else the matching ones of other profiles.
func findContainers(p *conversion, matches func(proxy.Container) bool) (found []proxy.Container) {
	for _, services := range []types.Services{p.source.Services, p.source.DisabledServices} {
		for _, name := range slices.Sorted(maps.Keys(services)) {
			c := proxy.Container{Service: services[name], Project: p.source, Computer: p.computer, BoundTo: boundTo(p.source, services[name])}
			if !matches(c) {
				continue
			}
			if _, selected := p.source.Services[name]; !selected {
				c.Service.Environment, c.Unreadable = p.environmentOf(c.Service)
			}
			found = append(found, c)
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}

// labelsInEffect returns the labels of each service that a Traefik reads.
func (all *proxies) labelsInEffect(services types.Services) (list []proxy.Settings) {
	for name := range services {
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
