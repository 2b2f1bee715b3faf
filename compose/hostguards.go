package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/site"
)

// A proxy merges the routes of all projects for a host, but a site belongs to one project. So a guard in one project's labels is lost
// if the site of another serves its paths. The apply that comes later is refused.

// inventoryGuards lists the project's guards for hosts that it has no site for, each as HOST/PATH or .DOMAIN/PATH.
const inventoryGuards = "spec.values.guards"

// hostGuard is a path of a host for which a label may refuse visitors.
type hostGuard struct {
	label      string // its place in the files
	host, path string // a host that begins with a dot stands for each host of that domain
	// settings holds the result of guardSettings for the label's own route, or nil if it has none.
	settings api.Fields
}

// findHostGuards returns the guards in the labels of the selected services, whether their routes are converted or not.
func findHostGuards(p *conversion) (guards []hostGuard) {
	for _, name := range p.source.ServiceNames() {
		r, at := p.proxies.routers[name], "services."+name+".labels."
		for _, router := range r.names() {
			if !r.access[router].Private && !r.leadsToProxy(router) && r.guards(router, p.proxies.middlewares) {
				for _, g := range guardsOfRule(at+router, r.rule(router)) {
					if f := p.Objects[siteKey(p.Namespace, g.host)]; slices.Contains(r.converted, router) {
						g.settings = guardSettings(p.Namespace, f, g.routeIn(f).At)
					}
					guards = append(guards, g)
					if isWildcard(g.host) && r.mayOutrankHosts(router, g.host) {
						g.host = strings.TrimPrefix(g.host, "*")
						guards = append(guards, g)
					}
				}
			}
		}
		for _, block := range caddyBlocks(r.labels) {
			guards = append(guards, guardsOfBlock(at+block, r.labels[block], r.labels.Below(block))...)
		}
	}
	return guards
}

// guardsOfRule returns the paths that a guarding router takes on the hosts that it names.
func guardsOfRule(label string, rule proxy.Rule) (guards []hostGuard) {
	for _, host := range rule.Hosts() {
		for _, path := range append(rule.Paths(), proxy.Path{Text: "/"}) {
			if rule.MayTake(host, path.Text) {
				guards = append(guards, hostGuard{label: label, host: host, path: path.Text})
			}
		}
	}
	return guards
}

// guardsOfBlock returns the paths that a block of Caddy may guard. One that handles no path itself guards those of the other blocks.
func guardsOfBlock(label, addresses string, block proxy.Settings) (guards []hostGuard) {
	mayGuard := func(setting string) bool { return mayGuardInCaddy(addresses, setting, block[setting]) }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(block)), mayGuard) {
		return nil
	}

	for _, address := range slices.DeleteFunc(proxy.List(addresses), proxy.HasOtherPort) {
		paths := proxy.CaddyPaths(address, block)
		if len(paths) == 0 {
			paths = []proxy.Path{{Text: "/", IsPrefix: true}}
		}
		for _, path := range paths {
			if !path.IsPublic() {
				guards = append(guards, hostGuard{label: label, host: proxy.CaddyHost(address), path: cmp.Or(path.Text, "/")})
			}
		}
	}
	return guards
}

// guardSettings returns the fields by which a route refuses visitors, in a form that is the same in all namespaces. The secret with
// the users is named after its middleware, and a proxy has only one of each name.
func guardSettings(namespace string, f api.Fields, at string) api.Fields {
	if !hasGuard(f, at) {
		return nil
	}

	var logins []string
	for _, address := range append(f.Strings(at+".auth.askFirst"), f.String(at+".auth.forward")) {
		if host, rest, ok := strings.Cut(address, ":"); ok && !strings.Contains(host, ".") {
			address = host + "." + namespace + ":" + rest
		}
		logins = append(logins, address)
	}
	return api.Fields{"allow": api.List(unique(f.Strings(at + ".allow"))...), "users": f[at+".auth.basic"], "logins": api.List(logins...)}
}

// routeIn returns the route by which a site sends the guard's path to a service, or the zero route.
func (g hostGuard) routeIn(f api.Fields) (best site.Route) {
	for _, r := range site.Routes(f) {
		if len(r.Weights) > 0 && strings.HasPrefix(g.path+"/", r.Path) && len(r.Path) >= len(best.Path) {
			best = r
		}
	}
	return best
}

// isLostIn reports whether a site serves the guard's path by a route that has neither the same guard, nor one for just this path.
func (g hostGuard) isLostIn(namespace string, f api.Fields) bool {
	r := g.routeIn(f)
	if r.At == "" {
		return false
	}

	settings := guardSettings(namespace, f, r.At)
	isOwn := strings.TrimSuffix(r.Path, "/") == strings.TrimSuffix(g.path, "/")
	return settings == nil || (!isOwn && !maps.Equal(settings, g.settings))
}

// becomesLost reports whether a change of a site loses the guard of another project, whose settings are unknown. A route with any guard
// may have had the same one. It may change that guard, since both projects follow a change of their middleware one after the other.
func (g hostGuard) becomesLost(namespace string, before, after api.Fields) bool {
	if r := g.routeIn(before); r.At != "" && hasGuard(before, r.At) {
		now := g.routeIn(after)
		if now.Path == r.Path && now.At != "" {
			return !hasGuard(after, now.At)
		}
		g.settings = guardSettings(namespace, before, r.At)
	}
	return g.isLostIn(namespace, after) && !g.isLostIn(namespace, before)
}

func (g hostGuard) isForDomain() bool { return strings.HasPrefix(g.host, ".") }

// perHost returns the guard itself, or for a domain one guard for each of its hosts in some sites.
func (g hostGuard) perHost(sites map[api.Key]api.Fields) (guards []hostGuard) {
	if !g.isForDomain() {
		return []hostGuard{g}
	}

	wildcard := "*" + g.host
	for _, key := range slices.SortedFunc(maps.Keys(sites), api.Key.Compare) {
		for _, host := range sites[key].Strings("spec.hosts") {
			if isBelow(host, wildcard) {
				g.host = host
				guards = append(guards, g)
			}
		}
	}
	return guards
}

// siteIn returns the public site that names the guard's host, or the zero key.
func (g hostGuard) siteIn(sites map[api.Key]api.Fields) api.Key {
	for _, key := range slices.SortedFunc(maps.Keys(sites), api.Key.Compare) {
		if namesHost(sites[key], g.host) && !site.IsInternal(sites[key]) {
			return key
		}
	}
	return api.Key{}
}

// trackGuards returns the value of inventoryGuards after the apply. It fails if a site from one project's labels would serve the paths
// that another's labels guard.
func (p *Project) trackGuards(ctx context.Context, c Cluster) (string, error) {
	if len(p.labelled) == 0 {
		return "", nil
	}
	deployed, err := p.visible(ctx, c, "Site")
	if err != nil {
		return "", err
	}

	sites, changesRoutes := maps.Clone(deployed), false
	for key := range p.labelled {
		if f := p.Objects[key]; f != nil {
			sites[key] = f
			changesRoutes = changesRoutes || !maps.Equal(guardedPaths(f), guardedPaths(deployed[key]))
		}
	}
	sites = p.withBeside(sites)

	var unserved []string
	for _, g := range p.guards {
		if !g.isForDomain() && p.Objects[siteKey(p.Namespace, g.host)] != nil {
			continue // that site honours the guard, and the peer refuses a second one for the host
		}
		for _, one := range g.perHost(sites) {
			if err := p.refuseLostGuard(ctx, c, one, sites); err != nil {
				return "", err
			}
		}
		unserved = append(unserved, g.host+g.path)
	}

	if changesRoutes {
		err = p.refuseBypasses(ctx, c, sites, deployed)
	}
	return strings.Join(unique(unserved), " "), err
}

// guardedPaths returns for each path of a site whether its route has a guard.
func guardedPaths(f api.Fields) map[string]bool {
	paths := map[string]bool{}
	for _, r := range site.Routes(f) {
		paths[r.Path] = hasGuard(f, r.At)
	}
	return paths
}

// refuseLostGuard fails if a site from the labels of another project serves the path of one of this project's guards.
func (p *Project) refuseLostGuard(ctx context.Context, c Cluster, g hostGuard, sites map[api.Key]api.Fields) error {
	key := g.siteIn(sites)
	if key.Namespace == p.Namespace || !g.isLostIn(key.Namespace, sites[key]) {
		return nil
	}

	converted, err := isConverted(ctx, c, key, sites[key])
	if err != nil || !converted {
		return err
	}
	return fmt.Errorf("%s: it may guard %s%s, which %s serves without that guard; %s", g.label, g.host, g.path, key, oneProjectPerHost(key))
}

// refuseBypasses fails if one of this project's sites would begin to serve a path that the labels of another project guard.
func (p *Project) refuseBypasses(ctx context.Context, c Cluster, sites, deployed map[api.Key]api.Fields) error {
	services, err := p.visible(ctx, c, "Service")
	if err != nil {
		return err
	}
	var others []string
	for key := range services {
		if key.Namespace != p.Namespace {
			others = append(others, key.Namespace)
		}
	}

	for _, other := range unique(others) {
		o, err := get(ctx, c, config.Key(other, inventory))
		if err != nil {
			return err
		}
		for text := range strings.FieldsSeq(api.Fields(o.GetFields()).String(inventoryGuards)) {
			host, path, _ := strings.Cut(text, "/")
			for _, g := range (hostGuard{host: host, path: "/" + path}).perHost(sites) {
				key := g.siteIn(sites)
				if p.Objects[key] != nil && !isHandWritten(sites[key]) && g.becomesLost(key.Namespace, deployed[key], sites[key]) {
					return fmt.Errorf("the labels of project %s may guard %s%s, which %s would serve without that guard; %s",
						other, g.host, g.path, key, oneProjectPerHost(key))
				}
			}
		}
	}
	return nil
}

// oneProjectPerHost is the remedy for a guard that is lost in a site.
func oneProjectPerHost(key api.Key) string {
	return fmt.Sprintf("a host belongs to one project, so put both services into one, or give each its own host; "+
		"or replace the labels in project %s with a Site that guards the path (see `peer explain site`)", key.Namespace)
}
