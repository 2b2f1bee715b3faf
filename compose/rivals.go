package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/site"
)

// Labels never take a host from a Site that a person has written, nor from another project. Their site is left out instead.

// servedHost is a host that the labels of a service give a site.
type servedHost struct{ service, host string }

// yieldSites leaves out the sites that have a rival, unless an earlier apply has given them their host. applied has the lines of the
// project's inventory. It returns them without those of written sites that stand in for labels, so that none is pruned.
func (p *Project) yieldSites(ctx context.Context, c Cluster, applied []string) ([]string, error) {
	if len(p.served) == 0 {
		return applied, nil
	}
	deployed, err := p.visible(ctx, c, "Site")
	if err != nil {
		return nil, err
	}

	sites := p.withBeside(deployed)
	for _, s := range p.served {
		key := siteKey(p.Namespace, s.host)
		if !p.isBeside(key) { // such a spec is meant to replace the labels, and needs no remark
			if sites[key] != nil && slices.Contains(applied, lineOf(key)) && !isHandWritten(sites[key]) {
				continue
			}
			rival, err := p.rivalOf(ctx, c, s, sites)
			if err != nil {
				return nil, err
			}
			if rival.Name == "" {
				continue
			}
			p.Omitted = append(p.Omitted, fmt.Sprintf("services.%s.labels: %s, and apply again", s.service, s.lostTo(rival, p.Namespace)))
		}

		delete(p.Objects, key)
		applied = slices.DeleteFunc(applied, func(line string) bool { return line == lineOf(key) })
	}
	p.Omitted = unique(p.Omitted)
	return applied, nil
}

// rivalOf returns a site that has the name of the host's site, or names the host, or is written and gets its requests. It returns the
// zero key if there is none.
func (p *Project) rivalOf(ctx context.Context, c Cluster, s servedHost, sites map[api.Key]api.Fields) (api.Key, error) {
	for _, key := range slices.SortedFunc(maps.Keys(sites), api.Key.Compare) {
		f := sites[key]
		if key == siteKey(p.Namespace, s.host) || (slices.Contains(f.Strings("spec.hosts"), s.host) && !site.IsInternal(f)) {
			return key, nil
		}
		if site.IsInternal(f) || !s.isCaughtBy(f, key.Namespace == p.Namespace) {
			continue
		}

		converted, err := isConverted(ctx, c, key, f)
		if err != nil || !converted || p.isBeside(key) {
			return key, err
		}
	}
	return api.Key{}, nil
}

// isCaughtBy reports whether a site gets the host's requests without naming it. That of another project counts only if it has a guard,
// which a site for the host would bypass.
func (s servedHost) isCaughtBy(f api.Fields, sameProject bool) bool {
	hosts := f.Strings("spec.hosts")
	if len(hosts) == 0 { // it gets any other host
		return sameProject && slices.Contains(servicesOf(f), nameOf(s.service))
	}

	_, domain, _ := strings.Cut(s.host, ".")
	guards := hasOwnGuard(f) || slices.ContainsFunc(site.Routes(f), func(r site.Route) bool { return hasGuard(f, r.At) })
	return slices.Contains(hosts, "*."+domain) && (sameProject || guards)
}

// lostTo says why a rival keeps the host from a project, and what to do.
func (s servedHost) lostTo(rival api.Key, namespace string) string {
	if rival.Namespace != namespace {
		return fmt.Sprintf("%s serves %s, and a host belongs to one project; put both services into one, or give each its own host",
			rival, s.host)
	}
	return fmt.Sprintf("%s exists already; to serve %s by the labels, delete it", rival, s.host)
}

// isConverted reports whether a deployed site comes from the labels of its project.
func isConverted(ctx context.Context, c Cluster, key api.Key, f api.Fields) (bool, error) {
	if isHandWritten(f) {
		return false, nil
	}
	o, err := get(ctx, c, config.Key(key.Namespace, inventory))
	return slices.Contains(strings.Fields(api.Fields(o.GetFields()).String(inventoryField)), lineOf(key)), err
}

// isBeside reports whether a spec beside the files has a key.
func (p *Project) isBeside(key api.Key) bool {
	return slices.ContainsFunc(p.beside, func(spec api.Spec) bool { return spec.Key == key })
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
