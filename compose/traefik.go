package compose

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/lazy"
)

// portSetting follows the name of a service of Traefik in the label with its port.
const portSetting = ".loadbalancer.server.port"

var traefikPort = lazy.Regexp(`^traefik\.(?:http|tcp)\.services\.([^.]+)\.loadbalancer\.server\.port$`)

// traefikRouter converts one router of a service.
type traefikRouter struct {
	service *service
	*routers
	name string
}

// convert returns the labels that it has used, or reported.
func (r traefikRouter) convert() []string {
	s := r.service
	for _, host := range r.rule(r.name).Hosts() {
		s.labelHost(host)
	}
	if rule, isWritten := r.labels[r.name+".rule"]; (isWritten && rule == "") || r.rule(r.name).HasCutHost() {
		s.noteCutHost(r.name + ".rule")
	}

	if reason := r.access[r.name].Closed; reason != "" {
		s.omit("labels."+r.name+".rule", "no site serves this router: %s", reason)
		return r.reported()
	}
	if slices.ContainsFunc(s.proxies.traefiks, (*proxy.Traefik).IsAssumed) {
		s.noteAssumedProxy("Traefik")
	}

	if strings.HasPrefix(r.name, "traefik.tcp.") {
		return r.passthrough()
	}
	return r.http()
}

// reported returns the labels that need no remark of their own once the router is reported as left out.
func (r traefikRouter) reported() []string {
	_, _, used := r.port()
	return append(used, r.name+".middlewares", r.name+".tls.options")
}

// port returns the router's port, or 0 if it is unknown, the label with its scheme, and the labels that it used.
func (r traefikRouter) port() (port int, scheme string, used []string) {
	for _, setting := range []string{"rule", "service", "entrypoints", "priority", "tls", "tls.certresolver"} {
		used = append(used, r.name+"."+setting)
	}
	ports := r.service.declaredPorts()
	if r.defaulted[r.name] != nil { // Traefik also sees the ports of the image, which are more likely meant for it
		ports = slices.DeleteFunc(slices.Clone(ports), r.service.isOnlyAtLoopback)
	}
	if len(ports) > 0 {
		port = int(slices.Min(ports))
	}

	protocol, _, _ := strings.Cut(r.name, "routers.")
	for _, key := range slices.Sorted(maps.Keys(r.labels)) {
		m := traefikPort().FindStringSubmatch(key)
		if m != nil && strings.HasPrefix(key, protocol) && cmp.Or(localName(r.labels[r.name+".service"]), m[1]) == m[1] {
			port, _ = strconv.Atoi(r.labels[key])
			scheme = strings.TrimSuffix(key, "port") + "scheme"
			used = append(used, key)
			if pass := strings.TrimSuffix(key, "server.port") + "passhostheader"; proxy.IsTrue(r.labels[pass]) { // as every site does
				used = append(used, pass)
			}
		}
	}
	return port, scheme, used
}

// isOnlyAtLoopback reports whether the files name a port of the service only to publish it at a loopback address.
func (s *service) isOnlyAtLoopback(port uint16) bool {
	written, found := s.original(), false
	for _, p := range written.Ports {
		if p.Target != uint32(port) {
			continue
		}
		if !net.ParseIP(p.HostIP).IsLoopback() {
			return false
		}
		found = true
	}
	return found && !slices.ContainsFunc(written.Expose, func(text string) bool {
		return strings.TrimSuffix(text, "/tcp") == strconv.Itoa(int(port))
	})
}

// options converts the middlewares of the router and its entry points, and the scheme of its service.
func (r traefikRouter) options(scope proxy.Scope, scheme string) *routeOptions {
	options := newRouteOptions(scope.Prefix)
	options.scope, options.ofEntry = scope, true
	options.middleware(r.service.conversion, strings.Join(r.access[r.name].Middlewares, ","), 0)
	if options.problem != "" {
		options.problem += ", which its entry point uses"
	}

	options.ofEntry = false
	options.middleware(r.service.conversion, r.labels[r.name+".middlewares"], 0)

	options.settleOrder(r.usesTLS(r.name) || options.toHTTPS)

	switch scheme {
	case "https":
		options.set("https.enabled", "true")
	case "h2c":
		options.set("protocol", api.Str("http2"))
	}
	if options.guards() && scope.Prefix != "" && !options.directory {
		options.set("partial", "true") // the guard of /admin covers /admin.php
	}
	options.validate()
	return options
}

func (r traefikRouter) http() []string {
	s := r.service
	port, scheme, used := r.port()
	var routes []*routeOptions
	for _, scope := range r.rule(r.name).Scopes() {
		options := r.options(scope, r.labels[scheme])
		if options.problem != "" {
			s.omit("labels."+r.name+".middlewares", "no site serves this router: %s", options.problem)
			return nil
		}
		routes = append(routes, options)
	}
	if len(routes) == 0 {
		return nil
	}
	used = append(used, r.name+".middlewares", scheme)

	toHTTPS := slices.ContainsFunc(routes, func(o *routeOptions) bool { return o.toHTTPS })
	tls := r.usesTLS(r.name) || (toHTTPS && r.access[r.name].SomeTLS)
	if toHTTPS && !tls {
		if slices.ContainsFunc(r.twins(r.name), r.usesTLS) {
			r.converted = append(r.converted, r.name)
			return used // the router for HTTPS has the route, and maybe a password
		}
		return nil
	}
	if port == 0 && s.needsPortNumber() {
		s.omit("labels."+r.name+".rule", "the service's port is unknown; name it in `expose`")
		return used
	}

	for _, options := range routes {
		r.serve(options, port, tls)
	}
	r.converted = append(r.converted, r.name)
	return used
}

// serve adds the route and the redirects for one scope of the router to its host's site.
func (r traefikRouter) serve(options *routeOptions, port int, tls bool) {
	s, scope, label := r.service, options.scope, "labels."+r.name+".rule"
	if winner := r.outrankedBy(scope, options.guards()); winner != "" {
		s.omit(label, "%s has a higher priority, and gets these requests for %s", winner, scope.Host)
		return
	}
	for _, setting := range options.skipped {
		s.omit(label, "it is served without %s, which has no counterpart in a site", setting)
	}

	c, front := r.claim(scope.Host, options, port), r.access[r.name].Front
	options.writeRedirects(s.site(scope.Host, tls))
	s.carry(c.servedHost, front)
	if options.wary != "" && len(forwardersOf(front)) > 0 {
		s.lose(c.servedHost, "the proxy believes the forwarded headers of some senders, and the middleware "+options.wary+
			" does not; set its trustForwardHeader=true")
	}

	if !options.redirectsAll() {
		r.route(c, options, tls)
		r.routes = append(r.routes, hostRoute{r.name, scope.Host, scope.Prefix, options.toHTTPS || !r.listensInClear(r.name)})
	}
	if isWildcard(scope.Host) && options.guards() {
		s.wildcards = append(s.wildcards, wildcardGuard{r, *options, port, tls})
	}
}

// claim returns the router's claim to the requests for a host.
func (r traefikRouter) claim(host string, options *routeOptions, port int) claim {
	at := servedHost{service: r.service.in.Name, host: host, setting: "labels." + r.name}
	return claim{servedHost: at, path: options.path(), port: port, pool: r.poolOf(r.name)}
}

// route adds the route for a claim, and returns its site.
func (r traefikRouter) route(c claim, options *routeOptions, tls bool) api.Fields {
	site := r.service.route(c, options, tls)
	r.claimForSharers(c)
	r.service.lose(c.servedHost, r.lostInService(c.pool))
	return site
}

// outrankedBy returns the router that gets this one's requests in a scope, or "". A router that guards stays beside one without
// middleware for the same service, since it only restricts that. One that keeps an entry point stays, unless it would
// open a way around a guard on the others.
func (r traefikRouter) outrankedBy(scope proxy.Scope, guards bool) string {
	for _, name := range r.service.source.ServiceNames() {
		others := r.service.proxies.routers[name]
		for _, other := range slices.Sorted(maps.Keys(others.access)) {
			sameTarget := others == r.routers && r.labels[other+".service"] == r.labels[r.name+".service"]
			onlyRestricts := guards && sameTarget && r.labels[other+".middlewares"] == ""
			if onlyRestricts || !others.outranks(other, r.routers, r.name, scope) {
				continue
			}

			some, all := others.overlaps(other, r.routers, r.name)
			if all || (some && !guards && mayGuard(r.service.proxies.middlewares, others.labels[other+".middlewares"], false)) {
				return other
			}
		}
	}
	return ""
}

// passthrough converts a router that passes TLS on by its name.
func (r traefikRouter) passthrough() []string {
	port, _, used := r.port()
	hosts := r.rule(r.name).ServerNames()
	if hosts == nil || port == 0 || !proxy.IsTrue(r.labels[r.name+".tls.passthrough"]) || r.labels[r.name+".middlewares"] != "" {
		return nil
	}

	for _, host := range hosts {
		options := newRouteOptions("")
		c := r.claim(host, options, port)
		r.route(c, options, false)["spec.tls.passthrough"] = "true"
		r.service.carry(c.servedHost, r.access[r.name].Front)
	}
	r.converted = append(r.converted, r.name)
	return append(used, r.name+".tls.passthrough")
}
