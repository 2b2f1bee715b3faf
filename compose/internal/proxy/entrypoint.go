package proxy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// idleInEntry matches the settings of an entry point that can't matter to a site.
var idleInEntry = lazy.Regexp(`^(` + strings.Join([]string{
	`http|forwardedheaders|proxyprotocol|http\.encodedcharacters`,          // empty sections
	`(transport|http2|http3)(\..*)?|reuseport|http\.maxheader\w+`,          // they tune the server, and a site has its own limits
	`(udp|observability)(\..*)?`,                                           // they concern no request for HTTP
	`allowacmebypass`,                                                      // a site answers only its own challenges
	`http\.tls\.domains.*`,                                                 // each site has a certificate for its own host
	`http\.sanitizepath`,                                                   // a site refuses an ambiguous path
	`http\.redirections(\.entrypoint(\.(to|scheme|permanent|priority))?)?`, // no site replaces such an entry point
}, "|") + `)$`)

// switchesOfEntry lists the switches of an entry point that a site lacks, with the position in which it behaves like Traefik.
var switchesOfEntry = map[string]bool{
	"forwardedheaders.addxforwardedschemeheaders":      false,
	"forwardedheaders.notappendxforwardedfor":          false,
	"http.encodequerysemicolons":                       false,
	"http.encodedcharacters.allowencodedbackslash":     true,
	"http.encodedcharacters.allowencodedhash":          true,
	"http.encodedcharacters.allowencodednullcharacter": true,
	"http.encodedcharacters.allowencodedpercent":       true,
	"http.encodedcharacters.allowencodedquestionmark":  true,
	"http.encodedcharacters.allowencodedsemicolon":     true,
	"http.encodedcharacters.allowencodedslash":         true,
}

// entryPoint is a listener of Traefik.
type entryPoint struct {
	name, address        string
	isDefault, redirects bool
	middlewares          []string
	tls                  bool
	tlsOptions, resolver string
	front                Front
	// unknown is a setting that is neither used nor idle, or "".
	unknown string
}

// entryPoint reads the entry point with a name. A setting is understood if this takes it.
func (t *Traefik) entryPoint(name string) entryPoint {
	s := t.static.Below("entrypoints." + name)
	e := entryPoint{name: name, tls: s.Enabled("http.tls"), redirects: s.Enabled("http.redirections")}
	delete(s, "http.tls")

	e.address = s.take("address")
	e.isDefault = IsTrue(s.take("asdefault"))
	e.middlewares = List(s.take("http.middlewares"))
	e.tlsOptions = s.take("http.tls.options")
	e.resolver = s.take("http.tls.certresolver")
	e.front = t.takeFront(name, s)

	for _, setting := range slices.Sorted(maps.Keys(s)) {
		if !idleInEntry().MatchString(setting) {
			e.unknown = cmp.Or(e.unknown, setting)
		}
	}
	return e
}

// takeFront takes the settings of an entry point about the senders that it trusts, and about the form of requests.
func (t *Traefik) takeFront(name string, s Settings) Front {
	f := Front{Balancers: List(s.take("proxyprotocol.trustedips")), Forwarders: List(s.take("forwardedheaders.trustedips"))}
	lose := func(setting, remedy string) {
		f.Lost = cmp.Or(f.Lost, fmt.Sprintf("a site has no counterpart for %s of the entry point %s; %s", setting, name, remedy))
	}

	if IsTrue(s.take("forwardedheaders.insecure")) {
		f.Forwarders = []string{"0.0.0.0/0", "::/0"}
	}
	if IsTrue(s.take("proxyprotocol.insecure")) { // a site would also believe the X-Forwarded-For of every visitor
		lose("proxyprotocol.insecure", "list the balancer's addresses in trustedIPs instead")
	}
	for _, balancer := range f.Balancers {
		if strings.HasSuffix(balancer, "/0") { // which means the same
			lose("proxyprotocol.trustedips="+balancer, "list the balancer's addresses instead")
		}
	}
	if s.take("forwardedheaders.connection") != "" {
		lose("forwardedheaders.connection", "remove it")
	}
	for _, setting := range slices.Sorted(maps.Keys(switchesOfEntry)) {
		if value := s.take(setting); value != "" && IsTrue(value) != switchesOfEntry[setting] {
			lose(setting+"="+value, "remove it if the service can do without")
		}
	}

	switch strategy := cmp.Or(s.take("http.aliasheadersstrategy"), s.take("http.underscoreheadersstrategy"),
		t.static["global.aliasheadersstrategy"], "keep"); strategy {
	case "keep":
	case "delete":
		f.RemovesAliases = true
	case "reject":
		f.RefusesAliases = true
	default:
		lose("the strategy "+strategy, "write keep, delete or reject")
	}
	return f
}

// lostForAll is [Front.Lost] for the settings outside of a router's own entry points. Of the other sections, providers and
// certificatesResolvers are read elsewhere, serversTransport verifies servers that are here the cluster's own pods, and plugins count
// where a middleware names one. The rest concerns only the proxy's process, such as its log and its API.
func (t *Traefik) lostForAll() string {
	for _, setting := range []string{"global.notappendxforwardedfor", "hostresolver.cnameflattening"} {
		if IsTrue(t.static[setting]) {
			return fmt.Sprintf("a site has no counterpart for %s of service %s; remove it if the service can do without", setting, t.Name())
		}
	}

	// If a balancer sends no header to one of the two ports, its visitors could send their own there.
	public := t.container.public(t.addresses())
	balancers := func(name string) []string { return slices.Sorted(slices.Values(t.entryPoint(name).front.Balancers)) }
	for _, name := range public {
		if !slices.Equal(balancers(name), balancers(public[0])) {
			return fmt.Sprintf("the entry points %s and %s differ in proxyProtocol, which a site has for all its ports; "+
				"turn it on for both, in the balancer too", public[0], name)
		}
	}
	return ""
}
