package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/site"
)

// optionalRoute is a route of a proxy that earlier releases left out. Its file runs with them, so the route must not fail an apply,
// nor replace a Site that a person has written in its place. It is left out instead.
type optionalRoute struct {
	service, host string
	router        string // or a block of Caddy
}

// label returns the label with the route's hosts.
func (r optionalRoute) label() string {
	if proxy.CaddyBlock().MatchString(r.router) {
		return r.router
	}
	return r.router + ".rule"
}

// simpleRule matches the rules, without spaces, that all releases convert.
var simpleRule = lazy.Regexp("^(Host\\([^)]+\\)((\\|\\|Host\\([^)]+\\))*|&&PathPrefix\\(`[^`]+`\\))|HostSNI\\(`[^`]+`\\))$")

// noteIfOptional records the router's route for a host, if its middlewares, its rule, its network or a constraint make it optional.
func (r traefikRouter) noteIfOptional(host string, byMiddleware bool) {
	s := r.service
	written := proxy.Fold(labelsOf(s.source.AllServices()[s.in.Name]))[r.name+".rule"] // a default rule is not among them
	mayBeShared := len(s.proxies.shared) > 0 && r.labels[r.name+".middlewares"] != ""
	isSimple := simpleRule().MatchString(strings.ReplaceAll(written, " ", ""))
	if byMiddleware || mayBeShared || r.byComposeLabels || s.hasHostNetwork() || !isSimple {
		s.optional = append(s.optional, optionalRoute{s.in.Name, host, r.name})
	}
}

// tryOptionalRouters finds the sites that the project has without its optional routers, and closes those that conflict.
func tryOptionalRouters(p *conversion) {
	with, conflict := trySites(p, nil)
	if len(with.optional) == 0 {
		return
	}
	all := slices.CompactFunc(with.optional, func(a, b optionalRoute) bool { return a.service == b.service && a.router == b.router })
	without, fault := trySites(p, all)
	if fault != nil {
		return // earlier releases refuse the project
	}

	p.fallback = without.Objects
	if conflict != nil {
		closeConflictingRouters(p, all)
	}
}

// closeConflictingRouters closes those of some routers with which the project would be refused, as for a guard that is lost.
func closeConflictingRouters(p *conversion, closed []optionalRoute) {
	faults := map[optionalRoute]error{}
	for _, route := range slices.Repeat(closed, 2) { // a router may need a later one, which has its guard
		others := slices.DeleteFunc(slices.Clone(closed), func(other optionalRoute) bool { return other == route })
		_, faults[route] = trySites(p, others)
		if faults[route] == nil {
			closed = others
		}
	}
	for _, route := range closed {
		p.proxies.routers[route.service].close(route.router, faults[route].Error())
	}
}

// trySites converts the project's sites on trial, without some routers. It returns them even with a refusal.
func trySites(p *conversion, closed []optionalRoute) (*Project, error) {
	all := *p.proxies
	all.routers = map[string]*routers{}
	for name, original := range p.proxies.routers {
		copied := *original
		copied.access = maps.Clone(original.access)
		all.routers[name] = &copied
	}
	for _, route := range closed {
		all.routers[route.service].close(route.router, "it is on trial")
	}

	trial := newConversion(p.computer)
	trial.Namespace, trial.source, trial.vars, trial.awaiting = p.Namespace, p.source, p.vars, p.awaiting
	trial.separated, trial.proxies = p.separated, &all
	services := p.source.WithServicesDisabled().Services
	for _, name := range p.source.ServiceNames() {
		s := service{conversion: trial, in: services[name], out: api.Fields{}, place: place{trial, "services." + name}}
		s.in.Deploy = cmp.Or(s.in.Deploy, &types.DeployConfig{})
		s.isolation()
		s.networkMode()
		s.network()
	}
	finishSites(trial)

	for _, route := range trial.optional {
		key := siteKey(p.Namespace, route.host)
		if _, problems := kinds.Catalog().Normalize(key.Kind, trial.Objects[key]); len(problems) > 0 {
			return trial.Project, fmt.Errorf("as %s: %s: %s", key, problems[0].Path, problems[0].Message)
		}
	}
	return trial.Project, cmp.Or(trial.errs...)
}

// yieldOptionalSites leaves out the optional routes of a host if a peer is too old for them, or if only they would take it from
// another site. applied is the project's inventory.
func (p *Project) yieldOptionalSites(ctx context.Context, c Cluster, applied []string) error {
	if p.fallback == nil {
		return nil
	}
	sites, err := p.visible(ctx, c, "Site")
	if err != nil {
		return err
	}
	machines, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	if err != nil {
		return err
	}

	sites = p.withBeside(sites)
	wanted := maps.Clone(p.Objects)
	for _, route := range p.optional {
		key := siteKey(p.Namespace, route.host)
		reason := route.oldPeer(key, wanted[key], machines.GetObjects())
		hasHost := sites[key] != nil && slices.Contains(applied, key.Kind+"/"+key.Name) && !isHandWritten(sites[key])
		if !hasHost && p.fallback[key] == nil {
			reason = cmp.Or(route.rival(key, sites), reason)
		}
		if reason == "" {
			continue
		}

		delete(p.Objects, key)
		if f := p.fallback[key]; f != nil {
			p.Objects[key] = f
		}
		p.Omitted = append(p.Omitted, fmt.Sprintf("services.%s.labels.%s: %s, and apply again", route.service, route.label(), reason))
	}
	return nil
}

// withBeside returns some sites together with those that are applied beside the files.
func (p *Project) withBeside(sites map[api.Key]api.Fields) map[api.Key]api.Fields {
	sites = maps.Clone(sites)
	for _, spec := range p.beside {
		if len(site.Routes(spec.Fields)) > 0 {
			sites[spec.Key] = spec.Fields
		}
	}
	return sites
}

// isHandWritten reports whether labels can't have made a site.
func isHandWritten(f api.Fields) bool {
	services := servicesOf(f)
	return hasOwnGuard(f) || (len(services) > 0 && !hasConvertedRoute(f, services))
}

// servicesOf returns the names that the routes of a site lead to.
func servicesOf(f api.Fields) (names []string) {
	for _, r := range site.Routes(f) {
		names = slices.AppendSeq(names, maps.Keys(r.Weights))
	}
	return names
}

// rival describes a site that has the name of the route's, or gets its requests and may guard them. It returns "" if there is none.
func (r optionalRoute) rival(own api.Key, sites map[api.Key]api.Fields) string {
	_, domain, _ := strings.Cut(r.host, ".")
	for _, key := range slices.SortedFunc(maps.Keys(sites), api.Key.Compare) {
		hosts := sites[key].Strings("spec.hosts")
		serves := slices.Contains(hosts, r.host) || slices.Contains(hosts, "*."+domain)
		if len(hosts) == 0 { // it gets any other host
			serves = key.Namespace == own.Namespace && slices.Contains(servicesOf(sites[key]), nameOf(r.service))
		}
		if key != own && (!serves || site.IsInternal(sites[key])) {
			continue
		}
		if key.Namespace != own.Namespace {
			return fmt.Sprintf("%s serves %s, and a host belongs to one project; put both services into one, or give each its own host",
				key, r.host)
		}
		return fmt.Sprintf("%s exists already; to serve %s by the labels, delete it", key, r.host)
	}
	return ""
}

// oldPeer describes a machine that doesn't know all fields of the route's site, or returns "".
func (r optionalRoute) oldPeer(key api.Key, f api.Fields, machines []*apiv1.Object) string {
	needed := 0
	for path := range f {
		needed = max(needed, level.Since(kinds.Catalog(), key.Kind, path))
	}

	for _, m := range machines {
		if level.Lacks(m.GetStatus(), needed) && !m.GetDeleting() {
			return fmt.Sprintf("the peer of %s is too old for this route of %s; upgrade it", m.GetKey().GetName(), r.host)
		}
	}
	return ""
}
