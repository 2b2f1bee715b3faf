package compose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/site"
)

// As with labels, each host of x-site has its own site, whose guards are at its routes. So a Site that replaces it can be told from it.

const (
	siteExtension = "x-site"
	// routeOfExtension is the route of such a site for all paths that have no other.
	routeOfExtension = "spec.routes." + siteExtension
)

// siteRequest is the content of x-site.
type siteRequest struct {
	addresses []string // hosts, each maybe with a scheme
	port      int      // 0 for the service's own
	fields    api.Fields
}

// convertSite converts x-site. The service must have declared its ports.
func convertSite(s *service) {
	given := s.in.Extensions[siteExtension]
	if given == nil {
		return
	}
	request, ok := s.readSite(given)
	if !ok {
		return
	}

	ports := slices.DeleteFunc(s.declaredPorts(), s.lacksTCP)
	if request.port == 0 && len(ports) > 0 {
		request.port = int(slices.Min(ports))
	}
	if request.port == 0 && s.needsPortNumber() {
		s.refuse(siteExtension, "the service's port is unknown; name it, as in {hosts: [shop.example.org], port: 8080}")
		return
	}
	leadTo(request.fields, nameOf(s.in.Name)+":"+s.sitePort(request.port))

	var reported []api.Problem // the hosts share all other fields, and so their problems
	for _, address := range request.addresses {
		f, problems := s.siteFor(address, request)
		if len(problems) == 0 {
			s.addSite(address, f, request)
		}
		for _, problem := range problems {
			if !slices.Contains(reported, problem) {
				s.refuse(siteExtension+strings.TrimPrefix(problem.Path, "spec"), "%s", problem.Message)
			}
		}
		reported = append(reported, problems...)
	}
	s.admitSiteToOthers(request.fields)
}

// lacksTCP reports whether the files name a port of the service only for other protocols.
func (s *service) lacksTCP(port uint16) bool {
	written := s.original()
	var protocols []string
	for _, p := range written.Ports {
		if p.Target == uint32(port) {
			protocols = append(protocols, p.Protocol)
		}
	}
	for _, text := range written.Expose {
		if number, protocol, _ := strings.Cut(text, "/"); number == strconv.Itoa(int(port)) {
			protocols = append(protocols, protocol)
		}
	}
	return !slices.ContainsFunc(protocols, func(name string) bool { return name == "" || strings.EqualFold(name, "tcp") })
}

// readSite reads a host, a list of hosts, or a map with a port and the fields of a Site.
func (s *service) readSite(given any) (r siteRequest, ok bool) {
	settings, isMap := given.(map[string]any)
	if !isMap {
		settings = map[string]any{"hosts": given}
	}
	settings, before := maps.Clone(settings), len(s.errs)

	hosts, isList := settings["hosts"].([]any)
	if !isList || len(hosts) == 0 {
		hosts = []any{settings["hosts"]}
	}
	for _, entry := range hosts {
		address, _ := entry.(string)
		if proxy.IsCut(address) {
			s.refuse(siteExtension, "a host is missing, or ends with a dot; write it as in shop.example.org, or "+
				"{hosts: [shop.example.org], port: 8080}, and set its variables")
			break
		}
		r.addresses = append(r.addresses, strings.ToLower(address))
	}

	if port, isSet := settings["port"]; isSet {
		number, err := strconv.ParseUint(fmt.Sprint(port), 10, 16)
		if err != nil || number == 0 {
			s.refuse(siteExtension+".port", "%q is not the number of a port in the container", fmt.Sprint(port))
		}
		r.port = int(number)
	}
	for _, name := range []string{"to", "internal"} {
		if _, isSet := settings[name]; isSet {
			s.refuse(siteExtension+"."+name, "this site leads visitors to its own service; for another kind, write a Site")
		}
	}

	delete(settings, "hosts")
	delete(settings, "port")
	r.fields = api.Fields{}
	for name, value := range settings {
		flattenSite(r.fields, api.Child("spec", name), value)
	}
	if r.fields.Bool("spec.tls.passthrough") && r.fields.Has("spec.allow") {
		s.refuse(siteExtension+".allow", "with tls.passthrough, only a Site can have it; write one (see `peer explain site`)")
	}
	s.checkPlain(siteExtension, slices.Concat(r.addresses, slices.Collect(maps.Values(r.fields)))...)
	return r, len(s.errs) == before
}

// flattenSite adds a value of the file to the fields of a site. A variable gives a text, even for a number or a truth value.
func flattenSite(f api.Fields, path string, value any) {
	if group, isMap := value.(map[string]any); isMap && len(group) > 0 {
		for name, inner := range group {
			flattenSite(f, api.Child(path, name), inner)
		}
		return
	}

	field, _ := kinds.Catalog().FieldOf("Site", path)
	if text, isText := value.(string); isText && (field.Type == api.TypeBool || field.Type == api.TypeInt) && json.Valid([]byte(text)) {
		f[path] = text
		return
	}
	encoded, _ := json.Marshal(value) // the site's rules refuse an empty one
	f[path] = string(encoded)
}

// leadTo sends the requests of a site to a port, and those of its routes that name none. As behind a proxy, they have no time limit
// by default.
func leadTo(f api.Fields, to string) {
	places := []string{"spec"}
	for _, name := range f.Keys("spec.routes") {
		places = append(places, api.Child("spec.routes", name))
	}

	for _, at := range places {
		f[at+".to"] = cmp.Or(f[at+".to"], api.Str(to))
		if !f.Has(at+".timeout") && !f.Has(at+".noTimeout") {
			f[at+".noTimeout"] = "true"
		}
	}
}

// siteFor returns the normalized spec for one address, as a person would write it.
func (s *service) siteFor(address string, request siteRequest) (api.Fields, []api.Problem) {
	scheme, host := splitAddress(address)
	f := request.fields.Clone()
	f["spec.hosts"] = api.List(host)

	if canonical := f.String("spec.canonicalHost"); request.addressOf(canonical) != "" {
		delete(f, "spec.canonicalHost")
	}
	hasCertificate := f.Has("spec.tls.secret") || f.Has(fieldEmail) || f.Bool("spec.tls.passthrough")
	if scheme == "http" && len(f.Keys("spec.tls")) > 0 {
		s.refuse(siteExtension+".tls", "%s asks for HTTP; remove one of the two", address)
	}
	if scheme != "http" && !hasCertificate && s.acmeEmail() != "" {
		f[fieldEmail] = api.Str(s.acmeEmail())
	}
	return kinds.Catalog().Normalize("Site", f)
}

// splitAddress returns the scheme, which may be empty, and the host.
func splitAddress(address string) (scheme, host string) {
	for _, scheme := range []string{"http", "https"} {
		if host, found := strings.CutPrefix(address, scheme+"://"); found {
			return scheme, host
		}
	}
	return "", address
}

// addressOf returns the address with a host in any spelling, or "".
func (r siteRequest) addressOf(host string) string {
	for _, address := range r.addresses {
		if _, own := splitAddress(address); hostname.Canonical(own) == hostname.Canonical(host) {
			return address
		}
	}
	return ""
}

// addSite adds the site for an address, given its checked spec.
func (s *service) addSite(address string, f api.Fields, request siteRequest) {
	scheme, host := splitAddress(address)
	key := siteKey(s.Namespace, host)

	if canonical := request.addressOf(request.fields.String("spec.canonicalHost")); canonical != "" && canonical != address {
		f = redirectTo(f, canonical, hasHTTPS(key, f))
	} else if !f.Bool("spec.tls.passthrough") {
		f = withOwnRoute(f)
	}
	if !f.Has("spec.errorPage.config") && !f.Bool("spec.tls.passthrough") {
		s.giveErrorPage(f)
	}

	maps.Copy(s.object(key, "the host "+host), f)
	s.labelHost(host)
	s.served = append(s.served, servedHost{service: s.in.Name, host: host, setting: siteExtension})

	if scheme == "http" {
		return
	}
	s.httpsRoutes = append(s.httpsRoutes, httpsRoute{
		service: s.in.Name, host: host, setting: siteExtension, forHTTP: "write http://" + host, mayBeginInClear: scheme == "",
	})
	if !hasHTTPS(key, f) {
		s.note("%s has HTTP only; for a certificate, set %s in .env, which accepts the terms of Let's Encrypt", host, emailVariable)
	}
}

// withOwnRoute moves the site's own route to routeOfExtension, and gives its guards to the routes that would inherit them.
func withOwnRoute(f api.Fields) api.Fields {
	moved := f.Clone()
	moved[routeOfExtension+".path"] = api.Str("/")
	for _, name := range []string{"to", "split", "protocol", "timeout", "noTimeout", "retries", "https", "allow", "auth"} {
		heirs := []string{routeOfExtension}
		for _, route := range f.Keys("spec.routes") {
			at := api.Child("spec.routes", route)
			hasLogin := f.Has(at+".auth.basic") || f.Has(at+".auth.forward") || f.Bool(at+".auth.none")
			if (name == "allow" && !f.Has(at+".allow")) || (name == "auth" && !hasLogin) {
				heirs = append(heirs, at)
			}
		}

		for path, value := range f {
			if !isOfOption(path, name) {
				continue
			}
			delete(moved, path)
			for _, at := range heirs {
				moved[at+strings.TrimPrefix(path, "spec")] = value
			}
		}
	}
	return moved
}

// isOfOption reports whether a path is that of a field of a site's spec, or is in that group.
func isOfOption(path, name string) bool { return path == "spec."+name || api.Below(path, "spec."+name) }

// redirectTo returns a site that is reached like another, and redirects all requests to an address.
func redirectTo(f api.Fields, address string, isSecure bool) api.Fields {
	scheme, host := splitAddress(address)
	to := "//" + host // a proxy in front may have ended TLS
	if isSecure || scheme == "https" {
		to = cmp.Or(scheme, "https") + ":" + to
	}

	const at = "spec.redirects.canonical"
	redirecting := api.Fields{at + ".path": api.Str("/"), at + ".to": api.Str(to), at + ".permanent": "true"}
	for path, value := range f {
		isKept := func(name string) bool { return isOfOption(path, name) }
		if slices.ContainsFunc([]string{"hosts", "tls", "dns", "pool", "trustedProxies", "proxyProtocol", "healthCheck"}, isKept) {
			redirecting[path] = value
		}
	}
	return redirecting
}

// admitSiteToOthers lets sites reach the other services of the project that some fields name with the number of a port.
func (s *service) admitSiteToOthers(f api.Fields) {
	var targets []string
	for _, r := range site.Routes(f) {
		for name := range r.Weights {
			targets = append(targets, name+":"+r.Port)
		}
		targets = append(append(targets, f.Strings(r.At+".auth.askFirst")...), f.String(r.At+".auth.forward"))
	}

	for _, target := range unique(targets) {
		address, _, _ := strings.Cut(target, "/")
		name, portName, _ := strings.Cut(address, ":")
		port, err := strconv.Atoi(strings.TrimPrefix(portName, "p"))
		for _, other := range s.source.ServiceNames() {
			if err == nil && nameOf(other) == name && (other != s.in.Name || !slices.Contains(s.routed, port)) {
				login{service: other, port: port}.prepare(s.conversion)
			}
		}
	}
}

// refuseSharedHosts refuses an x-site for a host that the files name a second time, or whose path the labels of a wildcard guard.
func refuseSharedHosts(p *conversion) {
	for _, s := range p.served {
		key, at := siteKey(p.Namespace, s.host), place{p, "services." + s.service}
		if s.setting != siteExtension {
			continue
		}

		if len(p.labelled[key]) > 1 {
			at.refuse(siteExtension, "the files name %s more than once, in %s; keep one %s without labels, and give it routes to "+
				"other services, as in routes: {api: {path: /api, to: \"api:8080\"}}",
				s.host, strings.Join(unique(p.labelled[key]), " and "), siteExtension)
			return
		}
		for _, w := range p.wildcards {
			f, guard := p.Objects[key], hostGuard{path: cmp.Or(w.options.scope.Prefix, "/")}
			route := guard.routeIn(f)
			if isBelow(s.host, w.options.scope.Host) && w.mayOutrankHosts(w.name, w.options.scope.Host) && route.At != "" && !hasGuard(f, route.At) {
				at.refuse(siteExtension, "the label %s of service %s guards %s%s; give this site a guard for that path",
					w.name, w.service.in.Name, s.host, guard.path)
			}
		}
	}
}
