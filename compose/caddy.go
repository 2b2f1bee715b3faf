package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/base/lazy"
)

var (
	caddySite     = lazy.Regexp(`^caddy(_\d+)?$`)
	caddyUpstream = lazy.Regexp(`^\{\{\s*upstreams\s*(?:http\s+)?(\d*)\s*\}\}$`)
	// harmlessInCaddy matches the like among Caddy's directives, also within a handle or a route. A matcher does nothing by itself.
	harmlessInCaddy = lazy.Regexp(`^((\d+_)?(handle|handle_path|route)(_\d+)?(\.|$))*` +
		`((\d+_)?(encode|file_server|header|log|php_fastcgi|request_body|reverse_proxy|rewrite|root|try_files|uri)(_\d+)?(\.|$)|` +
		`@|tls($|\.(dns|issuer|on_demand|protocols|resolvers))|$)`)
	// unconditional matches the arguments of Caddy's redir if they have no matcher.
	unconditional = lazy.Regexp(`^(\*\s|https?://)`)
	// byAddress matches a matcher of Caddy that tells visitors apart. Any directive may turn them away with it.
	byAddress = lazy.Regexp(`@.*\b(remote|client)_ip\b`)
)

// caddy converts a block of caddy-docker-proxy, and returns the labels that it used.
func (s *service) caddy(site string, labels map[string]string) []string {
	m := caddyUpstream().FindStringSubmatch(labels[site+".reverse_proxy"])
	options, used := caddyOptions(s.in.Name, site, labels)
	for _, address := range proxy.List(labels[site]) {
		s.labelHost(proxy.CaddyHost(address))
		options.problem = cmp.Or(options.problem, s.proxies.closedInCaddy(address, s.source.AllServices()[s.in.Name]))
	}
	if options.problem != "" {
		s.omit("labels."+site, "no site serves these hosts: %s", options.problem)
	}
	if m == nil || options.problem != "" {
		return nil
	}

	refuseGuardElsewhere(s, site, labels)
	if len(s.proxies.caddies) == 0 {
		s.note("the files lack the settings of Caddy, %s", assumedPublic)
	}

	port, _ := strconv.Atoi(cmp.Or(m[1], "80"))
	for _, address := range proxy.List(labels[site]) {
		name, plain := strings.CutPrefix(strings.TrimPrefix(address, "https://"), "http://")
		s.route(name, options, port, !plain)
		s.closeLostBlocks(site, name)
	}
	return used
}

// caddyBlocks returns the names of the blocks in a service's labels.
func caddyBlocks(labels map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(labels)), func(key string) bool { return !caddySite().MatchString(key) })
}

// isConvertible reports whether a site has a counterpart for all of a block's directives.
func isConvertible(service, block string, labels map[string]string) bool {
	options, _ := caddyOptions(service, block, labels)
	return options.problem == "" && caddyUpstream().MatchString(labels[block+".reverse_proxy"])
}

// closedInCaddy returns why no site may serve an address for a service, or "".
func (all *proxies) closedInCaddy(address string, to types.ServiceConfig) string {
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
			if labels[block] == "" && caddySite().MatchString(block) && proxy.CaddyListening().MatchString(setting) {
				return fmt.Sprintf("the label %s of service %s may restrict them; write a Site", key, name)
			}
		}
	}
	return ""
}

// caddyOptions converts the directives of a service's block. It also returns the block's labels.
func caddyOptions(service, site string, labels map[string]string) (*routeOptions, []string) {
	upstream := site + ".reverse_proxy"
	used, options := []string{site, upstream}, newRouteOptions("")
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if setting, ok := strings.CutPrefix(key, site+"."); ok && key != upstream {
			used = append(used, key)
			options.check(options.caddySetting(service+"-"+site, setting, labels[key]), "a site has no counterpart for %s", key)
		}
	}

	asksForPassword := hasSetting(labels, site+".basic_auth") || hasSetting(labels, site+".basicauth")
	options.check(!asksForPassword || len(options.users) > 0, "basic_auth has no users")
	return options, used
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
			if takesRequests(own[block], labels[other], active && isConvertible(name, other, labels)) {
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
