package proxy

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/internal/lazy"
)

var (
	// serverField and serviceField match a server, and another service, in a list of maps as [Settings] holds it.
	serverField  = lazy.Regexp(`(?i)\b(?:url|address):(?:\w+://)?([\w.-]+)`)
	serviceField = lazy.Regexp(`(?i)\bname:([\w.@-]+)`)
	// hostWord matches a word that may be a host, or an address with one.
	hostWord = lazy.Regexp(`(?:^|[\s"'=,\[])(?:\w+://)?([\w.-]+)`)
	// settingsMount matches the places where proxies and tunnels have their routes.
	settingsMount = lazy.Regexp(`^(/usr/local)?/etc/(caddy|cloudflared|frp|haproxy|nginx|traefik)\b|(\.(cfg|conf|toml|ya?ml)|Caddyfile)$`)
	certificates  = lazy.Regexp(`/(certs?|ssl|tls)$`)
)

// IsAmong reports whether one of some hosts is a name of the container in Docker's networks.
func (c Container) IsAmong(hosts []string) bool {
	s := c.Service
	names := []string{s.Name, s.ContainerName, s.Hostname, c.Project.Name + "-" + s.Name + "-1", c.Project.Name + "_" + s.Name + "_1"}
	for _, network := range s.Networks {
		if network != nil {
			names = append(names, network.Aliases...)
		}
	}

	return slices.ContainsFunc(hosts, func(host string) bool {
		for _, network := range c.networks() {
			host = strings.TrimSuffix(host, "."+network)
		}
		return host != "" && slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, host) })
	})
}

// Container returns the proxy's service.
func (t *Traefik) Container() Container { return t.container }

// Upstreams returns the hosts that a router of [Traefik.Files] leads to, and the names of the services of labels that it uses.
func (t *Traefik) Upstreams(router string) (hosts, services []string) {
	protocol, _, _ := strings.Cut(router, "routers.")
	seen := map[string]bool{}
	for queue := List(t.Files[router+".service"]); len(queue) > 0; queue = queue[1:] {
		name, provider, _ := strings.Cut(inFiles(queue[0]), "@")
		if provider == "docker" || provider == "swarm" {
			services = append(services, name)
		}
		if provider != "file" || seen[name] {
			continue
		}
		seen[name] = true

		for setting, value := range t.Files.Below(protocol + "services." + name + "@file") {
			switch setting {
			case "loadbalancer.servers":
				hosts = append(hosts, submatches(serverField(), value)...)
			case "weighted.services":
				queue = append(queue, submatches(serviceField(), value)...)
			case "failover.service", "failover.fallback", "mirroring.service":
				queue = append(queue, value)
			}
		}
	}
	return hosts, services
}

// OtherUpstreams returns the words in the settings of any proxy or tunnel that may be hosts which it leads to, apart from routes in labels
// and Traefik's routers. complete means that it has no further routes, as far as its files tell.
func (c Container) OtherUpstreams() (hosts []string, complete bool) {
	if c.IsTraefik() && ReadTraefik(c).unreadable == nil {
		return nil, true
	}

	text, readable := c.settingsText()
	if c.IsCaddy() {
		caddy := ReadCaddy(c)
		return submatches(hostWord(), text+"\n"+caddy.base), readable && caddy.unreadable == nil
	}

	hosts = submatches(hostWord(), text)
	hasRoutes := slices.ContainsFunc(slices.Collect(maps.Values(c.Project.AllServices())), func(s types.ServiceConfig) bool {
		return s.Name != c.Service.Name && Container{Service: s, Project: c.Project}.IsAmong(hosts)
	})
	for name, value := range c.Service.Environment.ToMapping() { // the others may be those of a shared env_file
		if strings.HasPrefix(value, "http") || strings.Contains(text, name) {
			hosts = append(hosts, submatches(hostWord(), value)...)
		}
	}
	return hosts, hasRoutes && readable && c.Service.Build == nil && !c.IsTraefik() && !c.hasDockerSocket()
}

// settingsText returns the container's command, and its mounted settings without comments. It reports whether it could read them all.
func (c Container) settingsText() (text string, readable bool) {
	parts, readable := c.words(), true
	for _, m := range c.mounts() {
		if !settingsMount().MatchString(m.target) || certificates().MatchString(m.target) {
			continue
		}

		names, err := c.filesOfMount(m.target)
		readable = readable && err == nil
		for _, name := range names {
			content, err := c.readFile(name)
			readable = readable && err == nil
			parts = append(parts, caddyComment().ReplaceAllString(content, ""))
		}
	}
	return strings.Join(parts, "\n"), readable
}

// submatches returns the first group of each match.
func submatches(pattern *regexp.Regexp, text string) (list []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		list = append(list, m[1])
	}
	return list
}
