package compose

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/lazy"
)

// A router that can't be converted is left out. That is not safe if it guards some paths of a host, and another router serves them.

const (
	traefikServices = "traefik.http.services."
	// noService is the target of a router that only redirects or refuses.
	noService = "noop@internal"
)

var (
	// harmless matches the settings of middleware that refuses nobody for who they are.
	harmless = lazy.Regexp(`(?i)^(addprefix|buffering|circuitbreaker|compress|errors|headers|inflightreq|ratelimit|redirect\w+|` +
		`replacepath\w*|retry|stripprefix\w*)\b`)
	// diverting matches those of them that can keep a path from its service.
	diverting = lazy.Regexp(`(?i)^(redirectregex|replacepath)`)
)

// mayGuard reports whether a list of middlewares could refuse visitors. undefined says whether one that the project doesn't
// define could.
func mayGuard(project map[string]string, list string, undefined bool) bool {
	return slices.ContainsFunc(unchained(project, list, 0), func(name string) bool {
		defined := false
		for key := range project {
			setting, ok := strings.CutPrefix(key, middlewares+localName(name)+".")
			if ok && !harmless().MatchString(setting) {
				return true
			}
			defined = defined || ok
		}
		return !defined && undefined
	})
}

// unchained returns the middlewares in a list, with its members in the place of each chain. A chain stays if some member is not defined.
func unchained(project proxy.Settings, list string, depth int) (names []string) {
	isUndefined := func(name string) bool { return !project.Enabled(middlewares + localName(name)) }
	for _, name := range proxy.List(list) {
		settings := project.Below(middlewares + localName(name)).LowerCase()
		members := settings["chain.middlewares"]
		if members == "" || len(settings) > 1 || depth == maxChain || slices.ContainsFunc(proxy.List(members), isUndefined) {
			names = append(names, name)
		} else {
			names = append(names, unchained(project, members, depth+1)...)
		}
	}
	return unique(names)
}

// refuseLostGuards refuses a project if a router was left out with its guard, and a converted one gets those requests instead.
// In doubt, a router may lead to any service, since Traefik has many ways to name one.
func refuseLostGuards(p *conversion) {
	for _, owner := range slices.Sorted(maps.Keys(p.proxies.routers)) {
		r := p.proxies.routers[owner]
		_, leftOut := p.source.DisabledServices[owner]
		for _, router := range r.names() {
			if !leftOut || !r.leavesWith(p, owner, router, p.proxies.middlewares) {
				r.refuseIfLost(place{p, "services." + owner + ".labels"}, router)
			}
		}
	}

	for _, t := range p.proxies.traefiks {
		r := routersOfFiles(t)
		for _, router := range r.names() {
			r.refuseIfLost(place{p, "services." + t.Name()}, router)
		}
	}
}

// refuseIfLost is refuseLostGuards for one router.
func (r *routers) refuseIfLost(at place, router string) {
	if slices.Contains(r.converted, router) || r.access[router].Private {
		return
	}

	project := at.of.proxies.middlewares
	guards := r.guards(router, project)
	for _, name := range at.of.source.ServiceNames() {
		heir := at.of.proxies.routers[name]
		loses := guards || r.diverts(router, project)
		if heir != r {
			loses = guards && !r.leadsToProxy(router) && !r.redirectsBeside(heir, router, project)
		}

		sharesHost := func(route hostRoute) bool { return r.rule(router).MayMatch(route.host) }
		if !slices.ContainsFunc(heir.routes, sharesHost) {
			continue
		}
		if !loses && (guards || r.closeLostPaths(at, heir, router)) {
			continue
		}
		if r.defaulted[router] != nil { // earlier releases accept the project
			r.closeRequests(at, heir, router)
			continue
		}

		at.refuse(router, "a site has no counterpart for this router, and one of service %s would serve its requests without %s; "+
			"remove the labels, and write a Site with auth or allow (see `peer explain site`)",
			name, cmp.Or(r.labels[router+".middlewares"], "the checks of its rule or its service"))
		return
	}
}

// guards reports whether a router could refuse visitors.
func (r *routers) guards(router string, project map[string]string) bool {
	list := r.labels[router+".middlewares"]
	switch {
	case r.access[router].Restricted, r.rule(router).ExcludesVisitors():
		return true
	case r.labels[router+".service"] == noService:
		return list == "" || r.rule(router).IsForSomePaths() || mayGuard(project, list, r.usesTLS(router))
	}

	// The twin for HTTP of a converted router for HTTPS usually redirects, by a middleware of the proxy's own files.
	twinWorks := slices.ContainsFunc(r.twins(router), func(twin string) bool { return slices.Contains(r.converted, twin) && r.usesTLS(twin) })
	return mayGuard(project, list, !twinWorks || r.usesTLS(router))
}

// diverts reports whether a router sends the requests for some paths elsewhere.
func (r *routers) diverts(router string, project proxy.Settings) bool {
	if !r.rule(router).IsForSomePaths() {
		return false
	}
	if slices.Contains(r.foreign, router) && !r.leadsToProxy(router) {
		return true // such as to a login
	}

	return slices.ContainsFunc(unchained(project, r.labels[router+".middlewares"], 0), func(name string) bool {
		return slices.ContainsFunc(project.Names(middlewares+localName(name)), diverting().MatchString)
	})
}

// leadsToProxy reports whether a router is for a page of Traefik itself, such as its dashboard.
func (r *routers) leadsToProxy(router string) bool {
	target := r.labels[router+".service"]
	return strings.HasSuffix(target, "@internal") && target != noService
}

// leavesWith reports whether a router guards only its owner, a service that is left out.
func (r *routers) leavesWith(p *conversion, owner, router string, project map[string]string) bool {
	services := p.source.AllServices()
	if strings.Contains(services[owner].NetworkMode, ":") { // its ports are those of another container
		return false
	}

	// Traefik would run this router with the others, and nothing tells what its middleware does for the host.
	unknown := slices.ContainsFunc(proxy.List(r.labels[router+".middlewares"]), func(name string) bool {
		return !hasSetting(project, middlewares+localName(name)+".")
	})
	if unknown && len(services[owner].Profiles) == 0 && r.rule(router).Hosts() != nil {
		return false
	}

	targets := proxy.List(strings.TrimSuffix(r.labels[router+".service"], "@docker"))
	if len(targets) == 0 { // Traefik takes the one that the labels declare, or else the container
		for key := range r.labels {
			if rest, ok := strings.CutPrefix(strings.ToLower(key), traefikServices); ok {
				targets = append(targets, strings.Split(rest, ".")[0])
			}
		}
	}
	for _, target := range targets {
		if !hasSetting(r.labels, traefikServices+target+".loadbalancer.server.port") {
			return false
		}
		for name, other := range services {
			if name != owner && (target == name+"-"+p.source.Name || hasSetting(labelsOf(other), traefikServices+target+".")) {
				return false
			}
		}
	}
	return true
}

// hasSetting reports whether a label begins with a prefix, in any case.
func hasSetting(labels map[string]string, prefix string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(labels)), func(key string) bool {
		return strings.HasPrefix(strings.ToLower(key), strings.ToLower(prefix))
	})
}

// redirectsBeside reports whether a router is the usual redirect of all hosts to HTTPS, by a middleware of the proxy's own files, and
// gets none of the requests that another service's routers serve.
func (r *routers) redirectsBeside(heir *routers, router string, project map[string]string) bool {
	entries := proxy.List(r.labels[router+".entrypoints"])
	if len(entries) == 0 || r.usesTLS(router) || r.rule(router).Hosts() != nil ||
		mayGuard(project, r.labels[router+".middlewares"], false) {
		return false
	}

	if target := r.labels[router+".service"]; target != "" && !hasSetting(r.labels, traefikServices+target+".") {
		return false // it may lead to that service, behind a login
	}

	for _, route := range heir.routes {
		theirs := proxy.List(heir.labels[route.router+".entrypoints"]) // none stands for all
		onlyTLS := heir.onlyTLS(route.router)
		for _, entry := range entries {
			shared := len(theirs) == 0 || slices.Contains(theirs, entry)
			plain := entry == "web" || entry == "http" // another entry point may turn TLS on for all its routers
			if shared && (!onlyTLS || !plain) {
				return false
			}
		}
	}
	return true
}
