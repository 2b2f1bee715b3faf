package network

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/secret"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
)

// defaultShutdownDelay covers three failed checks that are 5 s apart.
const defaultShutdownDelay = 15 * time.Second

// siteEntry converts a site to the form that the process serves, but without its error page and the values of secrets. The Roots of a
// route hold the name of their secret.
func siteEntry(o *lifecycle.Object) sites.Site {
	f := o.Fields
	e := sites.Site{
		Key: o.Key, Hosts: f.Strings("spec.hosts"), Internal: sitekind.IsInternal(f),
		TrustedProxies: sitekind.Ranges(f, "spec.trustedProxies"), CanonicalHost: f.String("spec.canonicalHost"),
		TLS: sites.TLS{
			Secret: sitekind.Secret(o.Key, f).Name, ACME: f.Has("spec.tls.acme.email"),
			Default: f.Bool("spec.tls.default"), Passthrough: f.Bool("spec.tls.passthrough"),
		},

		Maintenance: sitekind.OwnMaintenance(f), ProxyProtocol: f.Bool("spec.proxyProtocol"), HealthCheck: f.Bool("spec.healthCheck.enabled"),
	}
	if e.HealthCheck {
		e.ShutdownDelay = cmp.Or(f.Duration("spec.healthCheck.shutdownDelay"), defaultShutdownDelay)
	}
	for _, r := range sitekind.Routes(f) {
		route := sites.Route{
			Path: r.Path, Port: r.Port, HTTP2: f.String(r.At+".protocol") == sitekind.ProtocolHTTP2,
			Retries: int(f.Int(r.At + ".retries")), Options: sitekind.Options(o.Key, f, r),
		}
		route.PodTLS.On = f.Bool(r.At + ".https.enabled")
		route.PodTLS.ServerName = f.String(r.At + ".https.name")
		route.PodTLS.Roots = f.String(r.At + ".https.trust")
		route.Timeout, route.GRPCTimeout = r.Timeouts(f)
		for _, name := range slices.Sorted(maps.Keys(r.Weights)) {
			route.Backends = append(route.Backends, sites.Backend{Service: name, Weight: r.Weights[name]})
		}
		e.Routes = append(e.Routes, route)
	}
	return e
}

// secretValues reads the values of secrets.
type secretValues struct {
	refs map[api.Key]map[string]string
	open func(secret api.Key, ref string) string
}

// get returns a value, or "" if it does not exist or this machine lacks it.
func (v secretValues) get(key api.Key, name string) string {
	if ref := v.refs[key][name]; ref != "" {
		return v.open(key, ref)
	}
	return ""
}

// fill returns a copy of a site's entry with the values of its secrets. passesLogin says that it has the exemption for that.
func (v secretValues) fill(s sites.Site, passesLogin bool) sites.Site {
	certificate := secret.Key(s.Namespace, s.TLS.Secret)
	s.TLS.PEM, s.TLS.Thumbprint = v.get(certificate, host.ValuePEM), v.get(certificate, host.ValueThumbprint)

	s.Routes = slices.Clone(s.Routes)
	for i, r := range s.Routes {
		if r.PodTLS.Roots != "" {
			// Empty roots would accept any certificate.
			s.Routes[i].PodTLS.Roots = cmp.Or(v.get(secret.Key(s.Namespace, r.PodTLS.Roots), sitekind.ValueCA), "missing")
		}
		if r.Options != nil && r.Options.Basic != nil {
			options := *r.Options
			options.Basic = v.users(secret.Key(s.Namespace, options.Basic.Secret))
			options.Basic.Consume = r.Options.Basic.Consume && !passesLogin
			s.Routes[i].Options = &options
		}
	}
	return s
}

func (v secretValues) users(key api.Key) *routing.Basic {
	b := &routing.Basic{Secret: key.Name, Users: map[string]string{}}
	for user := range v.refs[key] {
		if password := v.get(key, user); password != "" {
			b.Users[user] = password
		}
	}
	return b
}
