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
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/site"
)

// httpsRoute is a route that its labels offer only over HTTPS. A site without a certificate would serve it in clear.
type httpsRoute struct {
	service, host string
	setting       string // its place in the service
	// forHTTP says how the files would ask for HTTP.
	forHTTP string
	// mayBeginInClear means that the route needs a certificate only once its site has had one.
	mayBeginInClear bool
}

// findHTTPSRoutes returns the converted routes that the proxy would not serve over HTTP, after those of x-site.
func findHTTPSRoutes(p *conversion) []httpsRoute {
	list := p.httpsRoutes
	for _, name := range p.source.ServiceNames() {
		r := p.proxies.routers[name]
		for _, route := range r.routes {
			if route.onlyHTTPS && !r.hasPlainTwin(route, p.proxies.middlewares) {
				list = append(list, httpsRoute{
					service: name, host: route.host, setting: "labels." + route.router,
					forHTTP: "give the router only the entry point for HTTP, and no tls",
				})
			}
		}

		for _, block := range caddyBlocks(r.labels) {
			for _, address := range proxy.List(r.labels[block]) {
				host := proxy.CaddyHost(address)
				if p.servesBlock(name, block) && !hasPlainBlock(r.labels, block, host) {
					list = append(list, httpsRoute{service: name, host: host, setting: "labels." + block, forHTTP: "write http://" + host})
				}
			}
		}
	}
	return list
}

// hasPlainTwin reports whether another router serves the requests of a route over HTTP, and asks for the same passwords.
func (r *routers) hasPlainTwin(route hostRoute, project proxy.Settings) bool {
	own := r.middlewaresOf(route.router)
	guards := mayGuard(project, strings.Join(own, ","), true)
	return slices.ContainsFunc(r.routes, func(twin hostRoute) bool {
		covers := twin.host == route.host && strings.HasPrefix(cmp.Or(route.prefix, "/"), twin.prefix)
		return covers && !twin.onlyHTTPS && (!guards || slices.Equal(own, r.middlewaresOf(twin.router)))
	})
}

// hasPlainBlock reports whether a block of Caddy, or one with the same directives, serves a host over HTTP.
func hasPlainBlock(labels proxy.Settings, block, host string) bool {
	isPlain := func(address string) bool {
		return strings.HasPrefix(address, "http://") && proxy.CaddyHost(address) == host
	}
	return slices.ContainsFunc(caddyBlocks(labels), func(twin string) bool {
		return slices.ContainsFunc(proxy.List(labels[twin]), isPlain) && maps.Equal(labels.Below(twin), labels.Below(block))
	})
}

// routesInClear returns the routes for HTTPS whose converted sites have no certificate.
func (p *Project) routesInClear() (list []httpsRoute) {
	for _, route := range p.httpsRoutes {
		key := siteKey(p.Namespace, route.host)
		if f := p.Objects[key]; !p.isBeside(key) && !hasHTTPS(key, f) && slices.Contains(servicesOf(f), nameOf(route.service)) {
			list = append(list, route)
		}
	}
	return list
}

// refuseRoutesInClear fails if a converted site would serve a route for HTTPS without a certificate. A deployed site that has none
// may be exempt.
func (p *Project) refuseRoutesInClear(ctx context.Context, c Cluster, exemptions reliance) error {
	for _, route := range p.routesInClear() {
		key := siteKey(p.Namespace, route.host)
		deployed, err := lastOf(ctx, c, key)
		if err != nil {
			return err
		}
		if route.mayBeginInClear && !hasHTTPS(key, deployed.GetFields()) {
			continue
		}

		exempt, err := isExempt(ctx, c, exemption.PlainSites, exemption.Use{Object: key})
		if err != nil {
			return err
		}
		if !exempt || !exemptions.allows(key, exemption.PlainSites) || hasHTTPS(key, deployed.GetFields()) {
			return fmt.Errorf("services.%s.%s: this route is for HTTPS alone, and %s has no certificate; set %s in .env, "+
				"or add a Site named %s with tls.secret; to serve it in clear, as behind a proxy that ends TLS, %s",
				route.service, route.setting, route.host, emailVariable, key.Name, route.forHTTP)
		}
		exemptions.use(key, exemption.PlainSites)
	}
	return nil
}

// hasHTTPS reports whether a site redirects HTTP to HTTPS.
func hasHTTPS(key api.Key, f api.Fields) bool {
	return site.Secret(key, f).Name != "" || f.Bool("spec.tls.passthrough")
}
