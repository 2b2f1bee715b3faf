package compose

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// A router that can't be converted is left out. That is not safe if it guards some paths of a host, and another router serves them.

const traefikServices = "traefik.http.services."

var (
	// harmless matches the settings of middleware that refuses nobody for who they are.
	harmless = lazy.Regexp(`(?i)^(addprefix|buffering|circuitbreaker|compress|errors|headers|inflightreq|ratelimit|redirect\w+|` +
		`replacepath\w*|retry|stripprefix\w*)\b`)
	// harmlessInCaddy matches the like among Caddy's directives, also within a handle or a route. A matcher does nothing by itself.
	harmlessInCaddy = lazy.Regexp(`^((\d+_)?(handle|handle_path|route)(_\d+)?(\.|$))*` +
		`((\d+_)?(encode|file_server|header|log|php_fastcgi|request_body|reverse_proxy|rewrite|root|try_files|uri)(_\d+)?(\.|$)|` +
		`@|tls($|\.(dns|issuer|on_demand|protocols|resolvers))|$)`)
	// unconditional matches the arguments of Caddy's redir if they have no matcher.
	unconditional = lazy.Regexp(`^(\*\s|https?://)`)
	// byAddress matches a matcher of Caddy that tells visitors apart. Any directive may turn them away with it.
	byAddress   = lazy.Regexp(`@.*\b(remote|client)_ip\b`)
	routerLabel = lazy.Regexp(`(?i)^(traefik\.(?:http|tcp)\.routers\.)([^.]+)(\..*)$`)
	hostMatcher = lazy.Regexp(`Host\([^)]*\)`)
)

// foldRouters returns labels with the settings of routers in lower case, since Traefik ignores that.
func foldRouters(labels map[string]string) map[string]string {
	folded := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		name := key
		if m := routerLabel().FindStringSubmatch(key); m != nil {
			name = strings.ToLower(m[1]) + m[2] + strings.ToLower(m[3])
		}
		folded[name] = labels[key]
	}
	return folded
}

// usesTLS reports whether a router is for HTTPS.
func usesTLS(router string, labels map[string]string) bool {
	entry := labels[router+".entrypoints"]
	secure := strings.Contains(entry, "websecure") || strings.Contains(entry, "https")
	return secure || labels[router+".tls"] == "true" || labels[router+".tls.certresolver"] != ""
}

// mayGuard reports whether a list of middlewares could refuse visitors. undefined says whether one that the project doesn't
// define could.
func mayGuard(project map[string]string, list string, undefined bool) bool {
	return slices.ContainsFunc(commaList(list), func(name string) bool {
		defined := false
		for key := range project {
			setting, ok := strings.CutPrefix(key, middlewares+middlewareName(name)+".")
			if ok && !harmless().MatchString(setting) {
				return true
			}
			defined = defined || ok
		}
		return !defined && undefined
	})
}

func hostsOf(rule string) (hosts []string) {
	for _, m := range quoted().FindAllStringSubmatch(strings.Join(hostMatcher().FindAllString(rule, -1), ""), -1) {
		hosts = append(hosts, strings.ToLower(m[1]))
	}
	return hosts
}

// routers describes the HTTP routers of one service.
type routers struct {
	labels    map[string]string // see foldRouters
	converted []string          // as the part of their labels before ".rule"
	serving   []string          // those of them that have made a route
	hosts     []string          // for which they have made one
}

// refuseLostGuards refuses a project if a router was left out with its guard, and a converted one gets those requests instead.
// In doubt, a router may lead to any service, since Traefik has many ways to name one.
func refuseLostGuards(p *conversion) {
	services, project := p.source.AllServices(), projectLabels(p)
	for _, owner := range slices.Sorted(maps.Keys(services)) {
		r := cmp.Or(p.routers[owner], &routers{labels: foldRouters(labelsOf(services[owner]))}) // it may be left out itself
		for _, router := range r.guarding(project) {
			if p.routers[owner] == nil && r.leavesWith(p, owner, router, project) {
				continue
			}

			for _, heir := range slices.Sorted(maps.Keys(p.routers)) {
				if heir != owner && r.redirectsBeside(p.routers[heir], router, project) {
					continue
				}
				if !r.isLost(router, heir == owner) || !p.routers[heir].servesAny(hostsOf(r.labels[router+".rule"])) {
					continue
				}

				place{p, "services." + owner}.refuse("labels."+router+".middlewares", "a site has no counterpart for this router, and "+
					"one of service %s would serve its requests without %s; remove the labels, and write a Site with auth or allow "+
					"(see `peer explain site`)", heir, r.labels[router+".middlewares"])
				break
			}
		}
	}
}

// guarding returns the routers whose middlewares could refuse visitors.
func (r *routers) guarding(project map[string]string) (list []string) {
	for _, key := range slices.Sorted(maps.Keys(r.labels)) {
		m := traefikRouter().FindStringSubmatch(key)
		if m == nil || r.labels["traefik.enable"] == "false" {
			continue
		}

		// The twin for HTTP of a converted router for HTTPS usually redirects, by a middleware of the proxy's own files.
		twinWorks := slices.ContainsFunc(twins(m[1], r.labels), func(twin string) bool {
			twin = strings.TrimSuffix(twin, ".rule")
			return slices.Contains(r.converted, twin) && usesTLS(twin, r.labels)
		})
		if mayGuard(project, r.labels[m[1]+".middlewares"], !twinWorks || usesTLS(m[1], r.labels)) {
			list = append(list, m[1])
		}
	}
	return list
}

// isLost reports whether a service would lack a router. own says that it is the service with the router's labels.
func (r *routers) isLost(router string, own bool) bool {
	converted, target := slices.Contains(r.converted, router), r.labels[router+".service"]
	if own {
		return !converted
	}

	// A converted router leads to the service with its labels, even if it names another one.
	staysHome := target == "" || slices.ContainsFunc(slices.Collect(maps.Keys(r.labels)), func(key string) bool {
		return strings.HasPrefix(key, traefikServices+target+".")
	})
	return !strings.HasSuffix(target, "@internal") && (!converted || !staysHome)
}

// leavesWith reports whether a router guards only its owner, a service that is left out.
func (r *routers) leavesWith(p *conversion, owner, router string, project map[string]string) bool {
	services := p.source.AllServices()
	if strings.Contains(services[owner].NetworkMode, ":") { // its ports are those of another container
		return false
	}

	// Traefik would run this router with the others, and nothing tells what its middleware does for the host.
	unknown := slices.ContainsFunc(commaList(r.labels[router+".middlewares"]), func(name string) bool {
		return !hasSetting(project, middlewares+middlewareName(name)+".")
	})
	if unknown && len(services[owner].Profiles) == 0 && hostsOf(r.labels[router+".rule"]) != nil {
		return false
	}

	targets := commaList(strings.TrimSuffix(r.labels[router+".service"], "@docker"))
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
	entries := commaList(r.labels[router+".entrypoints"])
	if len(entries) == 0 || usesTLS(router, r.labels) || hostsOf(r.labels[router+".rule"]) != nil ||
		mayGuard(project, r.labels[router+".middlewares"], false) {
		return false
	}

	if target := r.labels[router+".service"]; target != "" && !hasSetting(r.labels, traefikServices+target+".") {
		return false // it may lead to that service, behind a login
	}

	for _, other := range heir.serving {
		theirs := commaList(heir.labels[other+".entrypoints"]) // none stands for all
		onlyTLS := heir.labels[other+".tls"] == "true" || heir.labels[other+".tls.certresolver"] != ""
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

// servesAny reports whether the routers have made a route for one of some hosts. Nil stands for all hosts.
func (r *routers) servesAny(hosts []string) bool {
	return slices.ContainsFunc(r.hosts, func(host string) bool { return hosts == nil || slices.Contains(hosts, host) })
}

// mayGuardInCaddy reports whether a setting of the block for some addresses could refuse visitors.
func mayGuardInCaddy(addresses, setting, value string) bool {
	if setting == "redir" {
		hasPath := strings.Contains(strings.ReplaceAll(addresses, "://", ""), "/")
		return hasPath || !unconditional().MatchString(value)
	}
	return !harmlessInCaddy().MatchString(setting) || byAddress().MatchString(setting+" "+value)
}

// refuseGuardElsewhere refuses a site of Caddy if another block may guard some of its requests, and this one lacks that guard.
func refuseGuardElsewhere(s *service, block string, own map[string]string) {
	services := s.source.AllServices()
	for _, name := range slices.Sorted(maps.Keys(services)) {
		labels := labelsOf(services[name])
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			other, setting, _ := strings.Cut(key, ".")
			if !caddySite().MatchString(other) || setting == "" || !mayGuardInCaddy(labels[other], setting, labels[key]) {
				continue
			}
			if value, has := own[block+"."+setting]; has && value == labels[key] && own[block] == labels[other] { // twins
				continue
			}

			_, active := s.source.Services[name]
			options, _ := caddyOptions(name, other, labels)
			served := active && options.problem == "" && caddyUpstream().MatchString(labels[other+".reverse_proxy"])
			if takesRequests(own[block], labels[other], served) {
				s.refuse("labels."+block, "the label %s of service %s also applies to %s, and would be lost; move it to this block",
					key, name, own[block])
				return
			}
		}
	}
}

// takesRequests reports whether the site for some addresses would get requests that Caddy gives to a block for others. A wildcard takes
// none from a host that has a site of its own.
func takesRequests(addresses, others string, othersServed bool) bool {
	for _, address := range commaList(addresses) {
		for _, other := range commaList(others) {
			host, otherHost := caddyHost(address), caddyHost(other)
			domain, wildcard := strings.CutPrefix(host, "*")
			if host == otherHost || (wildcard && !othersServed && strings.HasSuffix(otherHost, domain)) {
				return true
			}
		}
	}
	return false
}

// caddyHost returns an address of Caddy without its scheme, port and path.
func caddyHost(address string) string {
	if _, rest, found := strings.Cut(address, "://"); found {
		address = rest
	}
	if end := strings.IndexAny(address, ":/"); end >= 0 {
		address = address[:end]
	}
	return strings.ToLower(address)
}
