package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/lazy"
)

var (
	headerDirective = lazy.Regexp(`^header(_\d+)?$`)
	headerName      = lazy.Regexp(`^[\w-]+$`)
	// frontInCaddy matches the settings that [proxy.CaddyOptions.Front] reads. A site waits for its DNS records by itself.
	frontInCaddy = lazy.Regexp(`^(tls\.(dns(\.(api|zone)_token)?|resolvers|propagation_\w+)|reverse_proxy\.trusted_proxies)$`)
	// dispensableInCaddy matches the settings that refuse nobody: those of another DNS provider, and the plugin that starts idle containers.
	dispensableInCaddy = lazy.Regexp(`^(tls\.dns|sablier)(\.|$)`)
	caddyUpstream      = lazy.Regexp(`^(?:\*\s+)?\{\{\s*upstreams\s*(?:http\s+)?(\d*)\s*\}\}$`)
	// harmlessInCaddy matches the like among Caddy's directives, also within a handle or a route. A matcher does nothing by itself.
	harmlessInCaddy = lazy.Regexp(`^((\d+_)?(handle|handle_path|route)(_\d+)?(\.|$))*` +
		`((\d+_)?(encode|file_server|header|log|php_fastcgi|request_body|reverse_proxy|rewrite|root|sablier|try_files|uri)(_\d+)?(\.|$)|` +
		`@|tls($|\.(dns|issuer|on_demand|propagation_\w+|protocols|resolvers))|$)`)
	// addressSeparator matches one separator between the addresses of a block, so that an empty address shows.
	addressSeparator = lazy.Regexp(` *, *| `)
	// unconditional matches the arguments of Caddy's redir if they have no matcher.
	unconditional = lazy.Regexp(`^(\*\s|https?://)`)
	// byAddress matches a matcher of Caddy that tells visitors apart. Any directive may turn them away with it.
	byAddress = lazy.Regexp(`@.*\b(remote|client)_ip\b`)
)

// caddy converts a block of caddy-docker-proxy, and returns the labels that it used.
func (s *service) caddy(site string, labels map[string]string) []string {
	m := caddyUpstream().FindStringSubmatch(labels[site+".reverse_proxy"])
	options, used := s.caddyOptions(s.in.Name, site)
	to := proxy.Container{Service: s.original(), Project: s.source}
	for _, address := range proxy.List(labels[site]) {
		s.labelHost(proxy.CaddyHost(address))
		options.problem = cmp.Or(options.problem, s.proxies.closedInCaddy(address, to))
	}
	if m != nil && slices.ContainsFunc(addressSeparator().Split(labels[site], -1), proxy.IsCut) {
		s.noteCutHost(site)
	}
	if options.problem != "" {
		s.omit("labels."+site, "no site serves these hosts: %s", options.problem)
	}
	if m == nil || options.problem != "" {
		return nil
	}

	refuseGuardElsewhere(s, site, labels)
	if len(s.proxies.caddies) == 0 {
		s.noteAssumedProxy("Caddy")
	}

	for _, setting := range options.skipped {
		s.omit("labels."+site, "it is served without %s, which has no counterpart in a site", setting)
	}

	port, _ := strconv.Atoi(cmp.Or(m[1], "80"))
	for _, address := range proxy.List(labels[site]) {
		name, plain := strings.CutPrefix(strings.TrimPrefix(address, "https://"), "http://")
		at := servedHost{service: s.in.Name, host: strings.ToLower(name), setting: "labels." + site}
		s.route(claim{servedHost: at, path: options.path(), port: port, pool: caddyPool(labels, at.host)}, options, !plain)
		s.carry(at, s.proxies.ofCaddy.Front(proxy.Settings(labels).Below(site)))
		s.closeLostBlocks(site, name)
	}
	return used
}

// caddyBlocks returns the names of the blocks in a service's labels.
func caddyBlocks(labels map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(labels)), func(key string) bool { return !proxy.CaddyBlock().MatchString(key) })
}

// servesBlock reports whether a block is of a selected service, and a site has a counterpart for all of its directives.
func (p *conversion) servesBlock(service, block string) bool {
	_, selected := p.source.Services[service]
	options, _ := p.caddyOptions(service, block)
	return selected && options.problem == "" && caddyUpstream().MatchString(p.proxies.routers[service].labels[block+".reverse_proxy"])
}

// closedInCaddy returns why no site may serve an address for a service, or "".
func (all *proxies) closedInCaddy(address string, to proxy.Container) string {
	restriction := all.globalCaddyOption()
	var hidden []string
	for _, c := range all.caddies { // a controller has the settings, and its servers the ports
		restriction = cmp.Or(restriction, c.Restriction(address))
		hidden = append(hidden, c.Hides(address, to))
	}

	if restriction != "" || slices.Contains(hidden, "") {
		return restriction
	}
	return cmp.Or(hidden...)
}

// globalCaddyOption describes a label of a block without an address that may restrict all hosts, or returns "".
func (all *proxies) globalCaddyOption() string {
	for _, name := range slices.Sorted(maps.Keys(all.routers)) {
		labels := all.routers[name].labels
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			block, setting, _ := strings.Cut(key, ".")
			if labels[block] == "" && proxy.CaddyBlock().MatchString(block) && proxy.CaddyListening().MatchString(setting) {
				return fmt.Sprintf("the label %s of service %s may restrict them; write a Site", key, name)
			}
		}
	}
	return ""
}

// caddyOptions converts the directives of a service's block. It also returns the block's labels.
func (p *conversion) caddyOptions(service, site string) (*routeOptions, []string) {
	labels, upstream := p.proxies.routers[service].labels, site+".reverse_proxy"
	used, options := []string{site, upstream}, newRouteOptions("")
	options.problem = p.proxies.routers[service].access[site].Closed
	options.caddyLogin(p, labels.Below(site))
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if setting, ok := strings.CutPrefix(key, site+"."); ok && key != upstream {
			used = append(used, key)
			options.check(options.caddySetting(service+"-"+site, setting, labels[key]), "a site has no counterpart for %s", key)
		}
	}

	hasNew, hasOld := hasSetting(labels, site+".basic_auth"), hasSetting(labels, site+".basicauth")
	options.check(!hasNew || !hasOld, "both basic_auth and basicauth ask for a password") // Caddy admits only the users of both
	options.check((!hasNew && !hasOld) || len(options.users) > 0, "basic_auth has no users")
	return options, used
}

// caddyLogin converts the directive forward_auth of a block, if it has one.
func (o *routeOptions) caddyLogin(p *conversion, block proxy.Settings) {
	if !block.Enabled("forward_auth") && block["forward_auth"] == "" {
		return
	}

	address, uri := "http://"+strings.TrimPrefix(block["forward_auth"], "http://"), proxy.Unquote(block["forward_auth.uri"])
	isPlain := strings.Count(address, "/") == len("//") && strings.HasPrefix(uri, "/") && !strings.ContainsAny(address+uri, "{ ")
	o.check(isPlain, "a site has no counterpart for this forward_auth; it needs one address, and a uri without placeholders")
	o.check(isPlain && o.forwardAuth(p, address+uri), "forward_auth asks %s, which is not one service of the project; "+
		"if another project has it, add that to %s", block["forward_auth"], proxyVariable)
}

// caddySetting converts one directive of a site of Caddy, and reports whether it has a counterpart.
func (o *routeOptions) caddySetting(site, setting, value string) bool {
	directive, name, _ := strings.Cut(setting, ".")
	switch {
	case setting == "encode":
		o.set("compress", "true")
	case setting == "request_body.max_size":
		return o.maxBody(value)
	case (directive == "basic_auth" || directive == "basicauth") && name == "":
		return value == "" || value == "*" || value == "/*"
	case directive == "basic_auth" || directive == "basicauth":
		o.addUser(site, name, value)
	case setting == "forward_auth", setting == "forward_auth.uri": // see caddyLogin
	case setting == "forward_auth.copy_headers":
		o.set("auth.copyHeaders", api.List(strings.Fields(value)...))
		return value != "" && !strings.Contains(value, ">") // which renames a header
	case headerDirective().MatchString(directive) && headerName().MatchString(name) && !strings.Contains(value, "{"):
		removed, remove := strings.CutPrefix(name, "-")
		o.set(api.Child("headers.response", removed), api.Str(strings.TrimSpace(strings.ReplaceAll(proxy.Unquote(value), "\n", " "))))
		return remove == (value == "")
	case frontInCaddy().MatchString(setting):
	case dispensableInCaddy().MatchString(setting):
		o.skipped = append(o.skipped, "the setting "+dispensableInCaddy().FindStringSubmatch(setting)[1])
	default:
		return false
	}
	return true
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
	for _, name := range slices.Sorted(maps.Keys(s.proxies.routers)) {
		labels := s.proxies.routers[name].labels
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			other, setting, _ := strings.Cut(key, ".")
			if !proxy.CaddyBlock().MatchString(other) || setting == "" || !mayGuardInCaddy(labels[other], setting, labels[key]) {
				continue
			}
			if value, has := own[block+"."+setting]; has && value == labels[key] && own[block] == labels[other] { // twins
				continue
			}

			if takesRequests(own[block], labels[other], s.servesBlock(name, other)) {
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
	for _, address := range proxy.List(addresses) {
		for _, other := range proxy.List(others) {
			host, otherHost := proxy.CaddyHost(address), proxy.CaddyHost(other)
			domain, wildcard := strings.CutPrefix(host, "*")
			if host == otherHost || (wildcard && !othersServed && strings.HasSuffix(otherHost, domain)) {
				return true
			}
		}
	}
	return false
}
