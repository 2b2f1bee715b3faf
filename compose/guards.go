package compose

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A router that can't be converted is left out. That is not safe if it guards some paths of a service, and another router leads there.

var (
	// harmless matches the settings of middleware that refuses nobody for who they are.
	harmless = regexp.MustCompile(`(?i)^(addprefix|buffering|circuitbreaker|compress|errors|headers|inflightreq|ratelimit|redirect\w+|` +
		`replacepath\w*|retry|stripprefix\w*)\b`)
	// harmlessInCaddy matches the like among Caddy's directives, also within a handle or a route. A matcher does nothing by itself.
	harmlessInCaddy = regexp.MustCompile(`^((\d+_)?(handle|handle_path|route)(_\d+)?(\.|$))*` +
		`((\d+_)?(encode|file_server|header|log|php_fastcgi|redir|request_body|reverse_proxy|rewrite|root|try_files|uri)(_\d+)?(\.|$)|` +
		`@|tls($|\.(dns|issuer|on_demand|protocols|resolvers))|$)`)
	routerPrefix = regexp.MustCompile(`^traefik\.(http|tcp)\.routers\.[^.]+\.`)
	hostMatcher  = regexp.MustCompile(`Host\([^)]*\)`)
)

// foldRouters returns labels with the settings of routers in lower case, since Traefik ignores that.
func foldRouters(labels map[string]string) map[string]string {
	folded := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		router := routerPrefix.FindString(key)
		if router == "" {
			router = key
		}
		folded[router+strings.ToLower(key[len(router):])] = labels[key]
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
			if ok && !harmless.MatchString(setting) {
				return true
			}
			defined = defined || ok
		}
		return !defined && undefined
	})
}

func hostsOf(rule string) (hosts []string) {
	for _, m := range quoted.FindAllStringSubmatch(strings.Join(hostMatcher.FindAllString(rule, -1), ""), -1) {
		hosts = append(hosts, strings.ToLower(m[1]))
	}
	return hosts
}

// withForeignRouters returns a service's labels, and those of the routers that other services define for it.
func withForeignRouters(s *service, own map[string]string) map[string]string {
	all, project := maps.Clone(own), foldRouters(projectLabels(s.conversion))
	for key, value := range project {
		router := routerPrefix.FindString(key)
		target := "traefik.http.services." + middlewareName(project[router+"service"]) + ".loadbalancer.server.port"
		if _, isOwn := own[key]; router != "" && !isOwn && own[target] != "" {
			all[key] = value
		}
	}
	return all
}

// refuseLostGuards refuses a service if one of its routers was left out with its guard, and a converted one gets those requests instead.
func refuseLostGuards(s *service, labels map[string]string, used []string) {
	var open []string // the hosts of converted routers
	for _, key := range used {
		m := traefikRouter.FindStringSubmatch(key)
		if m == nil {
			continue
		}

		options := newRouteOptions("")
		options.middleware(s.conversion, labels[m[1]+".middlewares"], 0)
		if !options.toHTTPS || usesTLS(m[1], labels) { // otherwise it has made no route
			open = append(open, hostsOf(labels[key])...)
		}
	}

	for _, key := range slices.Sorted(maps.Keys(labels)) {
		m := traefikRouter.FindStringSubmatch(key)
		if m == nil || len(open) == 0 || slices.Contains(used, key) {
			continue
		}

		label := m[1] + ".middlewares"
		list := labels[label]
		hosts := hostsOf(labels[key])
		shared := hosts == nil || slices.ContainsFunc(hosts, func(host string) bool { return slices.Contains(open, host) })

		// The twin for HTTP of a converted router for HTTPS usually redirects, by a middleware of the proxy's own files.
		twinWorks := slices.ContainsFunc(twins(m[1], labels), func(twin string) bool {
			return slices.Contains(used, twin) && usesTLS(strings.TrimSuffix(twin, ".rule"), labels)
		})
		if shared && mayGuard(projectLabels(s.conversion), list, !twinWorks || usesTLS(m[1], labels)) {
			s.refuse("labels."+label, "a site has no counterpart for this router, and another one would serve its requests without %s; "+
				"remove the labels, and write a Site with auth or allow (see `peer explain site`)", list)
		}
	}
}

// refuseGuardElsewhere refuses a site of Caddy if another block may guard some of its requests, and this one lacks that guard.
func refuseGuardElsewhere(s *service, block string, own map[string]string) {
	services := s.source.AllServices()
	for _, name := range slices.Sorted(maps.Keys(services)) {
		labels := labelsOf(services[name])
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			other, setting, _ := strings.Cut(key, ".")
			if !caddySite.MatchString(other) || setting == "" || harmlessInCaddy.MatchString(setting) {
				continue
			}
			if value, has := own[block+"."+setting]; has && value == labels[key] && own[block] == labels[other] { // twins
				continue
			}

			_, active := s.source.Services[name]
			options, _ := caddyOptions(name, other, labels)
			served := active && options.problem == "" && caddyUpstream.MatchString(labels[other+".reverse_proxy"])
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
