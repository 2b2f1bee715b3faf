package compose

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/kinds/pod"
)

var (
	traefikPort = lazy.Regexp(`^traefik\.(?:http|tcp)\.services\.([^.]+)\.loadbalancer\.server\.port$`)
	traefikRule = lazy.Regexp("^(Host\\([^)]+\\)(?:\\|\\|Host\\([^)]+\\))*)$|^(Host\\([^)]+\\))&&PathPrefix\\(`([^`]+)`\\)$")
	traefikSNI  = lazy.Regexp("^HostSNI\\(`([^`*]+)`\\)$")
)

// traefikRouter converts one router of a service.
type traefikRouter struct {
	service *service
	*routers
	name string
}

// convert returns the labels that it has used, or reported.
func (r traefikRouter) convert() []string {
	s := r.service
	for _, host := range hostsOf(r.labels[r.name+".rule"]) {
		s.labelHost(host)
	}

	if reason := r.access[r.name].Closed; reason != "" {
		s.omit("labels."+r.name+".rule", "no site serves this router: %s", reason)
		_, _, used := r.port()
		return append(used, r.name+".middlewares", r.name+".tls.options")
	}
	if slices.ContainsFunc(s.proxies.traefiks, (*proxy.Traefik).IsAssumed) {
		s.note("the files lack the settings of Traefik, %s", assumedPublic)
	}

	if strings.HasPrefix(r.name, "traefik.tcp.") {
		return r.passthrough()
	}
	return r.http()
}

// port returns the router's port, or 0 if it is unknown, the label with its scheme, and the labels that it used.
func (r traefikRouter) port() (port int, scheme string, used []string) {
	for _, setting := range []string{"rule", "service", "entrypoints", "priority", "tls", "tls.certresolver"} {
		used = append(used, r.name+"."+setting)
	}
	if ports := slices.Collect(maps.Values(pod.Ports(r.service.out))); len(ports) > 0 {
		port = int(slices.Min(ports))
	}

	protocol, _, _ := strings.Cut(r.name, "routers.")
	for _, key := range slices.Sorted(maps.Keys(r.labels)) {
		m := traefikPort().FindStringSubmatch(key)
		if m != nil && strings.HasPrefix(key, protocol) && cmp.Or(localName(r.labels[r.name+".service"]), m[1]) == m[1] {
			port, _ = strconv.Atoi(r.labels[key])
			scheme = strings.TrimSuffix(key, "port") + "scheme"
			used = append(used, key)
		}
	}
	return port, scheme, used
}

// options converts the middlewares of the router and its entry points, and the scheme of its service.
func (r traefikRouter) options(prefix, scheme string) *routeOptions {
	options := newRouteOptions(prefix)
	options.ofEntry = true
	options.middleware(r.service.conversion, strings.Join(r.access[r.name].Middlewares, ","), 0)
	if options.problem != "" {
		options.problem += ", which its entry point uses"
	}

	options.ofEntry = false
	options.middleware(r.service.conversion, r.labels[r.name+".middlewares"], 0)

	switch scheme {
	case "https":
		options.set("https.enabled", "true")
	case "h2c":
		options.set("protocol", api.Str("http2"))
	}
	if options.guards() && prefix != "" && !options.directory {
		options.set("partial", "true") // the guard of /admin covers /admin.php
	}
	return options
}

func (r traefikRouter) http() []string {
	s := r.service
	hosts, prefix := r.match(r.name)
	if hosts == nil {
		return nil
	}

	port, scheme, used := r.port()
	options := r.options(prefix, r.labels[scheme])
	if options.problem != "" {
		s.omit("labels."+r.name+".middlewares", "no site serves this router: %s", options.problem)
		return nil
	}

	used = append(used, r.name+".middlewares", scheme)
	for _, key := range options.skipped {
		s.omit("labels."+r.name+".rule", "it is served without %s of its entry point, which has no counterpart in a site", key)
	}

	tls := r.usesTLS(r.name) || (options.toHTTPS && r.access[r.name].SomeTLS)
	if options.toHTTPS && !tls {
		if slices.ContainsFunc(r.twins(r.name), r.usesTLS) {
			r.converted = append(r.converted, r.name)
			return used // the router for HTTPS has the route, and maybe a password
		}
		return nil
	}
	if port == 0 && (s.separated || s.out.Has("spec.host") || s.out.Has(app+"security.noNetwork")) { // an Allow needs the number
		s.omit("labels."+r.name+".rule", "the service's port is unknown; name it in `expose`")
		return used
	}

	for _, host := range hosts {
		if winner := r.outrankedBy(host, options.guards()); winner != "" {
			s.omit("labels."+r.name+".rule", "%s has a higher priority, and gets these requests for %s", winner, host)
			continue
		}
		s.route(host, options, port, tls)
		r.routes = append(r.routes, hostRoute{r.name, host})
	}
	r.converted = append(r.converted, r.name)
	return used
}

// outrankedBy returns the router that gets this one's requests for a host, or "". A router that guards stays beside one without
// middleware for the same service, since it only restricts that. One that keeps an entry point stays, unless it would
// open a way around a guard on the others.
func (r traefikRouter) outrankedBy(host string, guards bool) string {
	for _, name := range r.service.source.ServiceNames() {
		others := r.service.proxies.routers[name]
		for _, other := range slices.Sorted(maps.Keys(others.access)) {
			sameTarget := others == r.routers && r.labels[other+".service"] == r.labels[r.name+".service"]
			onlyRestricts := guards && sameTarget && r.labels[other+".middlewares"] == ""
			if onlyRestricts || !others.outranks(other, r.routers, r.name, host) {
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
	rule := traefikSNI().FindStringSubmatch(strings.TrimSpace(r.labels[r.name+".rule"]))
	if rule == nil || port == 0 || !proxy.IsTrue(r.labels[r.name+".tls.passthrough"]) || r.labels[r.name+".middlewares"] != "" {
		return nil
	}

	r.service.route(rule[1], newRouteOptions(""), port, false)["spec.tls.passthrough"] = "true"
	r.converted = append(r.converted, r.name)
	return append(used, r.name+".tls.passthrough")
}
