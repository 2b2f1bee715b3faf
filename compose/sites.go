package compose

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/hostname"
)

// emailVariable holds the address for certificates.
const emailVariable = "ACME_EMAIL"

// routeForAll is the route of a site for all paths that have no other.
const routeForAll = "spec.routes.all--paths"

// labels converts x-site and the labels of Traefik and Caddy to sites, and the other labels to those of the pods.
func (s *service) labels() {
	convertSite(s)

	all := map[string]string{}
	maps.Copy(all, take(&s.in.Annotations))
	maps.Copy(all, take(&s.in.Labels))
	maps.Copy(all, take(&s.in.Deploy.Labels))
	all = proxy.Fold(all)

	own := s.proxies.routers[s.in.Name]
	used := append(s.joinPools(own), "traefik.enable", "traefik.docker.network") // a site reaches the pods in any network
	for _, router := range own.names() {
		used = append(used, traefikRouter{s, own, router}.convert()...)
	}
	for router, reason := range own.ruleless {
		s.omit("labels."+router+".rule", "no site serves this router: %s", reason)
		used = append(used, traefikRouter{s, own, router}.reported()...)
	}
	if own.unlabelled {
		s.note("%s has no label of Traefik, so it gets no site from the defaultRule; for a public one, add traefik.enable=true", s.path)
	}
	for _, block := range caddyBlocks(own.labels) {
		used = append(used, s.caddy(block, own.labels)...)
	}

	for key, value := range all {
		if strings.HasPrefix(key, "traefik.") || strings.HasPrefix(key, "caddy") {
			s.checkPlain("labels."+key, value)
		}
	}
	maps.DeleteFunc(all, isOfCaddyBlock) // those of own.labels have their imports and variables replaced
	for key, value := range own.labels {
		if isOfCaddyBlock(key, value) {
			all[key] = value
		}
	}

	for key, value := range all {
		switch {
		case slices.Contains(used, key), strings.HasPrefix(key, middlewares): // a router that lacks its middleware says so
		case strings.HasPrefix(key, "traefik.") && strings.HasSuffix(key, ".tls.options"):
			s.omit("labels."+key, "a site has no options for TLS")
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

func isOfCaddyBlock(key, _ string) bool {
	block, _, _ := strings.Cut(key, ".")
	return proxy.CaddyBlock().MatchString(block)
}

// siteKey returns the key of the site for a host, in any spelling.
func siteKey(namespace, host string) api.Key {
	return api.Key{Kind: "Site", Namespace: namespace, Name: nameOf(strings.Replace(hostname.Canonical(host), "*", "any", 1))}
}

// labelHost records that the service's labels, or its x-site, name a host.
func (s *service) labelHost(host string) {
	key := siteKey(s.Namespace, host)
	s.labelled[key] = append(s.labelled[key], nameOf(s.in.Name))
}

// route sends the requests of a claim to its port of the service, or with 0 to the port that its image exposes. It returns the site.
func (s *service) route(c claim, options *routeOptions, tls bool) api.Fields {
	name := c.host
	s.proxies.claims = append(s.proxies.claims, c)
	s.lose(c.servedHost, options.lost)
	site, at := s.site(name, tls), "spec"

	// The routers of a proxy are independent, so options go to a route that the others don't inherit from.
	if options.prefix != "" {
		path := options.path()
		at = routeAt(site, path)
		site[at+".path"] = api.Str(path)
		s.prefixes = append(s.prefixes, prefixRoute{siteKey(s.Namespace, name), at})
	} else if options.inheritable() || site.Has(routeForAll+".path") {
		at, site[routeForAll+".path"] = routeForAll, api.Str("/")
		delete(site, "spec.to") // a router without options must not open a way around them
	}

	site[at+".to"] = api.Str(nameOf(s.in.Name) + ":" + s.sitePort(c.port))
	site[at+".noTimeout"] = "true"
	options.write(s.conversion, site, at)
	return site
}

// site returns the site for a host, which it creates if necessary.
func (s *service) site(name string, tls bool) api.Fields {
	site := s.object(siteKey(s.Namespace, name), "the host "+name)
	site["spec.hosts"] = api.List(name)
	s.served = append(s.served, servedHost{service: s.in.Name, host: name, setting: "labels"})
	s.giveErrorPage(site)

	if !tls {
		return site
	}

	if email := s.acmeEmail(); email != "" {
		site[fieldEmail] = api.Str(email)
	} else {
		s.omit("labels", "%s has HTTP only; for a certificate, set ACME_EMAIL in .env, which accepts the terms of Let's Encrypt", name)
	}
	return site
}

// acmeEmail returns the address with which the project's sites order certificates, or "".
func (p *conversion) acmeEmail() string {
	email, isSet := p.vars.lookUp(emailVariable)
	if !isSet && p.proxies.email != "" {
		email = p.proxies.email
		p.note("certificates come from Let's Encrypt with the proxy's address, %s; %s= in .env orders none", email, emailVariable)
	}
	return email
}

// finishSites completes the sites, once all services have added their routes.
func finishSites(p *conversion) {
	refuseSharedHosts(p)
	extendWildcardGuards(p)
	splitRoutes(p)
	refuseLostGuards(p)
	settleTrusts(p)
	for _, route := range p.prefixes {
		route.settle(p.Objects[route.site])
	}
	for _, to := range p.logins {
		to.declarePort(p)
	}
}

// routeAt returns where a site has the fields of the route for a path, or should get them.
func routeAt(site api.Fields, path string) string { return entryAt(site, "spec.routes.", path) }

// entryAt is like routeAt, for routes or redirects.
func entryAt(site api.Fields, group, path string) string {
	at := group + nameOf(path)
	for site.Has(at+".path") && site.String(at+".path") != path { // as for /a/b and /a-b
		at = group + nameOf(strings.TrimPrefix(at, group)+"-2")
	}
	return at
}

// needsPortNumber reports whether a site can't use the port that the service's image exposes, as when an Allow needs the number.
func (s *service) needsPortNumber() bool {
	return s.separated || s.out.Has("spec.host") || s.out.Has(app+"security.noNetwork")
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
