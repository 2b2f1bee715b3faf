package compose

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/site"
)

// findUnknownProxy describes the first service with a site that is on an external network, and that no selected proxy in the files
// reaches. It returns "" if there is none.
func findUnknownProxy(p *conversion) string {
	for _, name := range p.source.ServiceNames() {
		r, to := p.proxies.routers[name], proxy.Container{Service: p.source.Services[name], Project: p.source}
		lacks := func(isOfKind func(proxy.Container) bool) bool {
			return !slices.ContainsFunc(p.proxies.containers, func(c proxy.Container) bool {
				return isOfKind(c) && isSelected(c) && c.Reaches(to)
			})
		}

		byTraefik := len(r.converted) > 0
		byCaddy := slices.ContainsFunc(caddyBlocks(r.labels), func(block string) bool { return p.servesBlock(name, block) })
		isUnknown := (byTraefik && lacks(proxy.Container.IsTraefik)) || (byCaddy && lacks(proxy.Container.IsCaddy))
		if networks := to.ExternalNetworks(); isUnknown && len(networks) > 0 {
			return fmt.Sprintf("services.%s.labels: they are for a proxy on the external network %s", name, strings.Join(networks, " or "))
		}
	}
	return ""
}

// trackProxy returns the value of [config.InventoryProxy] after the apply. It fails if the sites may lose the guards of a proxy that
// this apply doesn't know: one that the last apply has named, or one on an external network.
func (p *Project) trackProxy(ctx context.Context, c Cluster, old api.Fields, exemptions reliance) (string, error) {
	last := old.String(config.InventoryProxy)
	switch {
	case value(p.proxyProject) != "":
		return *p.proxyProject, nil
	case p.proxyProject == nil && last != noProxy:
		return "", p.refuseUnnamedProxy(ctx, c, old, exemptions)
	case p.unknownProxy != "":
		return noProxy, nil // so that an apply without .env works
	}
	return "", nil
}

// refuseUnnamedProxy is trackProxy for an apply without proxyVariable.
func (p *Project) refuseUnnamedProxy(ctx context.Context, c Cluster, old api.Fields, exemptions reliance) error {
	deployed, err := existing(ctx, c, exemptions.sites)
	if err != nil {
		return err
	}

	if last := old.String(config.InventoryProxy); last != "" && len(deployed) > 0 {
		return fmt.Errorf("%s depends on the proxy in %s, and %s is not set; set it in .env, "+
			"or set %[3]s=%s to serve the routes without that proxy's guards", deployed[0], last, proxyVariable, noProxy)
	}
	if p.unknownProxy == "" {
		return nil
	}

	exempt, err := isExempt(ctx, c, exemption.UnnamedProxy, exemption.OfProject(p.Namespace))
	if err != nil {
		return err
	}
	mayRely := func(key api.Key) bool { return exemptions.allows(key, exemption.UnnamedProxy) }
	if !exempt || !slices.ContainsFunc(exemptions.sites, mayRely) {
		return fmt.Errorf("%s, whose settings may guard the routes; name its directory in .env, as in %s=../proxy, "+
			"or set %[2]s=%s to serve the routes without that proxy's guards", p.unknownProxy, proxyVariable, noProxy)
	}

	for key := range p.Objects {
		if site.Is(key) {
			exemptions.use(key, exemption.UnnamedProxy)
		}
	}
	return nil
}

// existing returns those of some objects that exist.
func existing(ctx context.Context, c Cluster, keys []api.Key) (found []api.Key, err error) {
	for _, key := range keys {
		o, err := get(ctx, c, key)
		if err != nil {
			return nil, err
		}
		if o != nil {
			found = append(found, key)
		}
	}
	return found, nil
}
