package compose

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

var (
	traefikRouter = regexp.MustCompile(`^(traefik\.http\.routers\.[^.]+)\.rule$`)
	traefikPort   = regexp.MustCompile(`^traefik\.http\.services\.([^.]+)\.loadbalancer\.server\.port$`)
	traefikRule   = regexp.MustCompile("^(Host\\([^)]+\\)(?:\\|\\|Host\\([^)]+\\))*)$|^(Host\\([^)]+\\))&&PathPrefix\\(`([^`]+)`\\)$")
	quoted        = regexp.MustCompile("[`\"]([^`\"]+)[`\"]")
	caddySite     = regexp.MustCompile(`^caddy(_\d+)?$`)
	caddyUpstream = regexp.MustCompile(`^\{\{\s*upstreams\s*(?:http\s+)?(\d*)\s*\}\}$`)
)

// labels converts the labels of Traefik and Caddy to sites, and the others to labels of the pods.
func (s *service) labels() {
	all := map[string]string{}
	maps.Copy(all, take(&s.in.Annotations))
	maps.Copy(all, take(&s.in.Labels))
	maps.Copy(all, take(&s.in.Deploy.Labels))
	used := []string{"traefik.enable", "traefik.docker.network"}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if m := traefikRouter.FindStringSubmatch(key); m != nil && all["traefik.enable"] != "false" {
			used = append(used, s.traefik(m[1], all)...)
		} else if caddySite.MatchString(key) {
			used = append(used, s.caddy(key, all)...)
		}
	}
	for key, value := range all {
		s.plain("labels."+key, value)
		switch {
		case slices.Contains(used, key):
		case strings.HasPrefix(key, "traefik.") || strings.HasPrefix(key, "caddy"):
			s.omit("labels."+key, "only routes by host and path, without middleware, become a site; see `peer explain site`")
		case api.KeyLabel.Check(key) != nil:
			s.out["spec.labels."+nameOf(key)] = api.Str(value)
		default:
			s.out[api.Child("spec.labels", key)] = api.Str(value)
		}
	}
	s.set("spec.labels."+serviceLabel, api.Str(nameOf(s.in.Name)))
}

// traefik converts a router, and returns the labels that it used. It leaves out a router with middleware, which may
// be what asks for a password.
func (s *service) traefik(router string, labels map[string]string) []string {
	used := []string{router + ".rule", router + ".service", router + ".entrypoints", router + ".tls", router + ".tls.certresolver"}
	port := 0
	if ports := slices.Collect(maps.Values(pod.Ports(s.out))); len(ports) > 0 {
		port = int(slices.Min(ports))
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if m := traefikPort.FindStringSubmatch(key); m != nil && cmp.Or(labels[router+".service"], m[1]) == m[1] {
			port, _ = strconv.Atoi(labels[key])
			used = append(used, key)
		}
	}
	rule := traefikRule.FindStringSubmatch(strings.ReplaceAll(labels[router+".rule"], " ", ""))
	if rule == nil || labels[router+".middlewares"] != "" || strings.Contains(labels[router+".service"], "@") {
		return nil
	}
	if port == 0 && (s.separated || s.out.Has("spec.host") || s.out.Has(app+"security.noNetwork")) { // an Allow needs the number
		s.omit("labels."+router+".rule", "the service's port is unknown; name it in `expose`")
		return used
	}
	entry := labels[router+".entrypoints"]
	tls := labels[router+".tls"] == "true" || labels[router+".tls.certresolver"] != "" || strings.Contains(entry, "websecure") || strings.Contains(entry, "https")
	for _, m := range quoted.FindAllStringSubmatch(rule[1]+rule[2], -1) {
		s.route(m[1], rule[3], port, tls)
	}
	return used
}

// caddy is like traefik, for a site of caddy-docker-proxy.
func (s *service) caddy(site string, labels map[string]string) []string {
	proxy := site + ".reverse_proxy"
	m := caddyUpstream.FindStringSubmatch(labels[proxy])
	for key := range labels {
		if m == nil || key != proxy && strings.HasPrefix(key, site+".") {
			return nil
		}
	}
	port, _ := strconv.Atoi(cmp.Or(m[1], "80"))
	for address := range strings.FieldsSeq(strings.ReplaceAll(labels[site], ",", " ")) {
		name, plain := strings.CutPrefix(strings.TrimPrefix(address, "https://"), "http://")
		s.route(name, "", port, !plain)
	}
	return []string{site, proxy}
}

// route sends a host's requests below a path to a port of the service, or with 0 to the port that its image exposes.
func (s *service) route(name, prefix string, port int, tls bool) {
	name = strings.ToLower(name)
	site, at := s.object(s.key("Site", strings.Replace(name, "*", "any", 1)), "the host "+name), "spec"
	if prefix = strings.TrimSuffix(prefix, "/"); prefix != "" {
		at = "spec.routes." + nameOf(prefix)
		site[at+".path"] = api.Str(prefix)
	}
	site["spec.hosts"], site[at+".to"] = api.List(name), api.Str(nameOf(s.in.Name)+":"+s.sitePort(port))
	if email := s.source.Environment["ACME_EMAIL"]; tls && email != "" {
		site["spec.tls.acme.email"] = api.Str(email)
	} else if tls {
		s.omit("labels", "%s has HTTP only; for a certificate, set ACME_EMAIL in .env, which accepts the terms of Let's Encrypt", name)
	}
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
