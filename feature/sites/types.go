package sites

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/kinds/site/routing"
)

// Site maps requests for some hosts to services. It is immutable.
type Site struct {
	api.Key
	Hosts  []string // in lower case; empty matches every host that no other site names
	Routes []Route
	TLS    TLS
	// Internal sites have no hosts, and serve only the callers that ask for their names.
	Internal bool `json:",omitempty"`
	// TrustedProxies lists the senders whose X-Forwarded-For and X-Forwarded-Proto are believed.
	TrustedProxies routing.Ranges `json:",omitempty"`
	// ProxyProtocol lets them name the visitor in a header of the PROXY protocol.
	ProxyProtocol bool `json:",omitempty"`
	// HealthCheck makes the machine answer the checks of a load balancer, which needs ShutdownDelay to notice a failing one.
	HealthCheck   bool          `json:",omitempty"`
	ShutdownDelay time.Duration `json:",omitempty"`
	// CanonicalHost is the host to which the others redirect, or "".
	CanonicalHost string `json:",omitempty"`
	// ErrorPage is nil if the site's own failures are plain text.
	ErrorPage *routing.Page `json:",omitempty"`
	// Maintenance is nil while that is off.
	Maintenance *routing.Maintenance `json:",omitempty"`
}

// Route sends requests whose path begins with Path to services.
type Route struct {
	Path     string
	Port     string        // of the services, by name or number
	Backends []Backend     // sorted by service
	HTTP2    bool          // pods get HTTP/2 instead of HTTP/1.1
	Timeout  time.Duration // for the pod to begin its answer, from the last progress of the request; 0 is no limit
	Retries  int           // number of additional pods to try
	// GRPCTimeout replaces Timeout for calls of gRPC.
	GRPCTimeout time.Duration `json:",omitzero"`
	// PodTLS encrypts the connections to the pods.
	PodTLS forward.TLS `json:",omitzero"`
	// Options is nil if requests go to the pods as they are.
	Options *routing.Options `json:",omitempty"`
}

// Backend is a service that gets a share of a route's requests.
type Backend struct {
	Service string // or deployment, in the site's namespace
	Weight  int
}

// TLS is the source of a site's certificate. A site with the zero value uses HTTP.
type TLS struct {
	// Secret names the secret with the certificate. PEM is the certificate and its key, or empty if they are missing.
	Secret, PEM string
	// ACME means that an authority issues the certificate.
	ACME bool `json:",omitempty"`
	// Thumbprint identifies the ACME account that is ordering a certificate, if any.
	Thumbprint string
	// Default makes the certificate that of clients who name no host with a certificate of its own.
	Default bool `json:",omitempty"`
	// Passthrough leaves TLS to the pods of the site's only route. There is no secret then.
	Passthrough bool `json:",omitempty"`
}

// On reports whether the site uses HTTPS.
func (t TLS) On() bool { return t.Secret != "" }

// rank orders certificates by their fitness for a client that names no host.
func (t TLS) rank() int {
	switch {
	case t.Default:
		return 2
	case t.PEM != "":
		return 1
	}
	return 0
}

// Endpoints returns the current addresses of a service's pods for one of its ports.
type Endpoints func(service api.Key, port string) []netip.AddrPort

// table finds sites by host.
type table struct {
	byHost map[string]Site
	any    *Site
	// internal holds the internal sites, by namespace and name.
	internal map[[2]string]Site
	// fallback has the default certificate, or else is the first site with any. It is nil if there is none.
	fallback      *Site
	passesThrough bool // some site does
	checksHealth  bool // some site has a health check
	// balancers lists the senders from which some site accepts the PROXY protocol.
	balancers routing.Ranges
}

// newTable returns a table of the sites. If two sites name the same host, the one with the smaller
// key gets it.
func newTable(sites []Site) *table {
	t := &table{byHost: map[string]Site{}, internal: map[[2]string]Site{}}
	for _, s := range slices.SortedFunc(slices.Values(sites), func(a, b Site) int { return a.Compare(b.Key) }) {
		s.Routes = slices.Clone(s.Routes)
		slices.SortStableFunc(s.Routes, func(a, b Route) int { return len(b.Path) - len(a.Path) }) // longest first
		if s.Internal {
			t.internal[[2]string{s.Namespace, s.Name}] = s
			continue
		}

		for _, h := range s.Hosts {
			if _, taken := t.byHost[h]; !taken {
				t.byHost[h] = s
			}
		}
		if len(s.Hosts) == 0 && t.any == nil {
			t.any = &s
		}
		if s.TLS.On() && (t.fallback == nil || t.fallback.TLS.rank() < s.TLS.rank()) {
			t.fallback = &s
		}
		t.passesThrough = t.passesThrough || s.TLS.Passthrough
		t.checksHealth = t.checksHealth || s.HealthCheck
		if s.ProxyProtocol {
			t.balancers = append(t.balancers, s.TrustedProxies...)
		}
	}
	return t
}

// site returns the site of a host. A site may match by a wildcard for the host's domain, or because
// it matches all hosts.
func (t *table) site(host string) (Site, bool) {
	if s, ok := t.byHost[host]; ok {
		return s, true
	}
	if _, domain, ok := strings.Cut(host, "."); ok {
		if s, ok := t.byHost["*."+domain]; ok {
			return s, true
		}
	}
	if t.any != nil {
		return *t.any, true
	}
	return Site{}, false
}

// route returns the exact redirect for a path, or else its longest match.
func (s Site) route(path string) (Route, bool) {
	for _, r := range s.Routes {
		if r.Options.IsExact() && r.Path == path {
			return r, true
		}
	}
	return s.match(path, false)
}

// match returns the route with the longest path that is a prefix of path. It compares whole segments, unless the route is partial.
// With fold, it ignores case. It skips exact redirects, which must not hide the guard of a route with their path.
func (s Site) match(path string, fold bool) (Route, bool) {
	for _, r := range s.Routes {
		prefix, partial := r.Path, r.Options != nil && r.Options.Partial
		if !partial {
			prefix = strings.TrimSuffix(prefix, "/")
		}
		if fold {
			path, prefix = strings.ToLower(path), strings.ToLower(prefix)
		}

		rest, ok := strings.CutPrefix(path, prefix)
		if ok && !r.Options.IsExact() && (partial || rest == "" || rest[0] == '/') {
			return r, true
		}
	}
	return Route{}, false
}

// Matches reports whether the site would serve a host, if no other site named it.
func (s Site) Matches(host string) bool {
	_, ok := newTable([]Site{s}).site(host)
	return ok
}
