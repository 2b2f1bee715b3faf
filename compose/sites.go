package compose

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/pod"
)

var (
	traefikRouter = lazy.Regexp(`^(traefik\.http\.routers\.[^.]+)\.rule$`)
	traefikPort   = lazy.Regexp(`^traefik\.(?:http|tcp)\.services\.([^.]+)\.loadbalancer\.server\.port$`)
	traefikRule   = lazy.Regexp("^(Host\\([^)]+\\)(?:\\|\\|Host\\([^)]+\\))*)$|^(Host\\([^)]+\\))&&PathPrefix\\(`([^`]+)`\\)$")
	traefikTCP    = lazy.Regexp(`^(traefik\.tcp\.routers\.[^.]+)\.rule$`)
	traefikSNI    = lazy.Regexp("^HostSNI\\(`([^`*]+)`\\)$")
	headerName    = lazy.Regexp(`^[\w-]+$`)
	quoted        = lazy.Regexp("[`\"]([^`\"]+)[`\"]")
	caddySite     = lazy.Regexp(`^caddy(_\d+)?$`)
	caddyUpstream = lazy.Regexp(`^\{\{\s*upstreams\s*(?:http\s+)?(\d*)\s*\}\}$`)
)

// labels converts the labels of Traefik and Caddy to sites, and the others to labels of the pods.
func (s *service) labels() {
	all := map[string]string{}
	maps.Copy(all, take(&s.in.Annotations))
	maps.Copy(all, take(&s.in.Labels))
	maps.Copy(all, take(&s.in.Deploy.Labels))
	all = foldRouters(all)
	s.routers[s.in.Name] = &routers{labels: all}
	used := []string{"traefik.enable", "traefik.docker.network"}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if m := traefikRouter().FindStringSubmatch(key); m != nil && all["traefik.enable"] != "false" {
			used = append(used, s.traefik(m[1], all)...)
		} else if m := traefikTCP().FindStringSubmatch(key); m != nil && all["traefik.enable"] != "false" {
			used = append(used, passthrough(s, m[1], all)...)
		} else if caddySite().MatchString(key) {
			used = append(used, s.caddy(key, all)...)
		}
	}

	for key, value := range all {
		s.plain("labels."+key, value)
		switch {
		case slices.Contains(used, key), strings.HasPrefix(key, middlewares): // a router that lacks its middleware says so
		case strings.HasPrefix(key, "traefik.") && strings.HasSuffix(key, ".tls.options"):
			s.omit("labels."+key, "a site has no options for TLS, and asks for no client certificate")
		case strings.HasPrefix(key, "traefik.") || strings.HasPrefix(key, "caddy"):
			s.omit("labels."+key, "this, or another label of its route, has no counterpart in a site; see `peer explain site`")
		case api.KeyLabel.Check(key) != nil:
			s.out["spec.labels."+nameOf(key)] = api.Str(value)
		default:
			s.out[api.Child("spec.labels", key)] = api.Str(value)
		}
	}
	s.set("spec.labels."+serviceLabel, api.Str(nameOf(s.in.Name)))
}

// routerPort returns the port of a router, or 0 if it is unknown, the label with its scheme, and the labels that it used.
func routerPort(s *service, router string, labels map[string]string) (port int, scheme string, used []string) {
	used = []string{router + ".rule", router + ".service", router + ".entrypoints", router + ".tls", router + ".tls.certresolver"}
	if ports := slices.Collect(maps.Values(pod.Ports(s.out))); len(ports) > 0 {
		port = int(slices.Min(ports))
	}

	services, _, _ := strings.Cut(router, "routers.")
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		m := traefikPort().FindStringSubmatch(key)
		if m != nil && strings.HasPrefix(key, services) && cmp.Or(labels[router+".service"], m[1]) == m[1] {
			port, _ = strconv.Atoi(labels[key])
			scheme = strings.TrimSuffix(key, "port") + "scheme"
			used = append(used, key)
		}
	}
	return port, scheme, used
}

// traefik converts a router, and returns the labels that it used.
func (s *service) traefik(router string, labels map[string]string) []string {
	port, scheme, used := routerPort(s, router, labels)
	rule := traefikRule().FindStringSubmatch(strings.ReplaceAll(labels[router+".rule"], " ", ""))
	if rule == nil || strings.Contains(labels[router+".service"], "@") {
		return nil
	}

	options := newRouteOptions(rule[3])
	options.middleware(s.conversion, labels[router+".middlewares"], 0)
	switch labels[scheme] {
	case "https":
		options.set("https.enabled", "true")
	case "h2c":
		options.set("protocol", api.Str("http2"))
	}
	if options.problem != "" {
		s.omit("labels."+router+".middlewares", "no site serves this router: %s", options.problem)
		return nil
	}

	tls, own := usesTLS(router, labels), s.routers[s.in.Name]
	used = append(used, router+".middlewares", scheme)
	if options.toHTTPS && !tls {
		if slices.ContainsFunc(twins(router, labels), func(twin string) bool { return usesTLS(strings.TrimSuffix(twin, ".rule"), labels) }) {
			own.converted = append(own.converted, router)
			return used // the router for HTTPS has the route, and maybe a password
		}
		return nil
	}
	if port == 0 && (s.separated || s.out.Has("spec.host") || s.out.Has(app+"security.noNetwork")) { // an Allow needs the number
		s.omit("labels."+router+".rule", "the service's port is unknown; name it in `expose`")
		return used
	}

	if options.guards() && rule[3] != "" && !strings.HasSuffix(rule[3], "/") {
		s.omit("labels."+router+".rule", "a site guards %s and the paths below it, but not %[1]s.php or %[1]s2", rule[3])
	}
	for _, host := range hostsOf(rule[1] + rule[2]) {
		s.route(host, options, port, tls)
		own.hosts = append(own.hosts, host)
	}
	own.converted, own.serving = append(own.converted, router), append(own.serving, router)
	return used
}

// twins returns the labels with the rules of the other routers that have the same one.
func twins(router string, labels map[string]string) (keys []string) {
	for key, rule := range labels {
		if key != router+".rule" && traefikRouter().MatchString(key) && rule == labels[router+".rule"] {
			keys = append(keys, key)
		}
	}
	return keys
}

// passthrough is like traefik, for a router that passes TLS on by its name.
func passthrough(s *service, router string, labels map[string]string) []string {
	port, _, used := routerPort(s, router, labels)
	rule := traefikSNI().FindStringSubmatch(strings.TrimSpace(labels[router+".rule"]))
	if rule == nil || port == 0 || labels[router+".tls.passthrough"] != "true" || labels[router+".middlewares"] != "" {
		return nil
	}

	s.route(rule[1], newRouteOptions(""), port, false)["spec.tls.passthrough"] = "true"
	return append(used, router+".tls.passthrough")
}

// caddy is like traefik, for a site of caddy-docker-proxy.
func (s *service) caddy(site string, labels map[string]string) []string {
	m := caddyUpstream().FindStringSubmatch(labels[site+".reverse_proxy"])
	options, used := caddyOptions(s.in.Name, site, labels)
	if options.problem != "" {
		s.omit("labels."+site, "no site serves these hosts: %s", options.problem)
	}
	if m == nil || options.problem != "" {
		return nil
	}

	refuseGuardElsewhere(s, site, labels)

	port, _ := strconv.Atoi(cmp.Or(m[1], "80"))
	for _, address := range commaList(labels[site]) {
		name, plain := strings.CutPrefix(strings.TrimPrefix(address, "https://"), "http://")
		s.route(name, options, port, !plain)
	}
	return used
}

// caddyOptions converts the directives of a service's block. It also returns the block's labels.
func caddyOptions(service, site string, labels map[string]string) (*routeOptions, []string) {
	proxy := site + ".reverse_proxy"
	used, options := []string{site, proxy}, newRouteOptions("")
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if setting, ok := strings.CutPrefix(key, site+"."); ok && key != proxy {
			used = append(used, key)
			options.check(options.caddySetting(service+"-"+site, setting, labels[key]), "a site has no counterpart for %s", key)
		}
	}
	return options, used
}

// route sends a host's requests to a port of the service, or with 0 to the port that its image exposes. It returns the site.
func (s *service) route(name string, options *routeOptions, port int, tls bool) api.Fields {
	name = strings.ToLower(name)
	site, at := s.object(s.key("Site", strings.Replace(name, "*", "any", 1)), "the host "+name), "spec"

	// The routers of a proxy are independent, so options go to a route that the others don't inherit from.
	const whole = "spec.routes.all--paths"
	if options.prefix != "" {
		at = "spec.routes." + nameOf(options.prefix)
		for site.Has(at+".path") && site.String(at+".path") != options.prefix { // as for /a/b and /a-b
			at = "spec.routes." + nameOf(strings.TrimPrefix(at, "spec.routes.")+"-2")
		}
		site[at+".path"] = api.Str(options.prefix)
	} else if options.inheritable() || site.Has(whole+".path") {
		at, site[whole+".path"] = whole, api.Str("/")
		delete(site, "spec.to") // a router without options must not open a way around them
	}

	site["spec.hosts"], site[at+".to"] = api.List(name), api.Str(nameOf(s.in.Name)+":"+s.sitePort(port))
	site[at+".noTimeout"] = "true"
	options.write(s.conversion, site, at)
	if email := s.source.Environment["ACME_EMAIL"]; tls && email != "" {
		site["spec.tls.acme.email"] = api.Str(email)
	} else if tls {
		s.omit("labels", "%s has HTTP only; for a certificate, set ACME_EMAIL in .env, which accepts the terms of Let's Encrypt", name)
	}
	return site
}

// sitePort declares a port for a site, and returns its name.
func (s *service) sitePort(port int) string {
	if port != 0 {
		s.routed = append(s.routed, port)
		return s.listen(port)
	}

	name := nameOf("exposed-" + s.in.Name) // the services of a shared pod have different ports
	s.set(app+"imagePort", api.Str(name))
	s.object(s.key("Service", s.in.Name), s.path)["spec.ports."+name+".port"] = api.Int(80) // if the image has none
	return name
}
