package site

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/secret"
)

// LoopSites checks where the routes of sites lead, keeps their DNS records, and orders their certificates.
const LoopSites = "sites"

// CertificateField is the field of a secret that holds a site's certificate and key.
const CertificateField = secret.Values + "." + host.ValuePEM

// Values of spec.routes.*.protocol.
const (
	ProtocolHTTP1 = "http1"
	ProtocolHTTP2 = "http2"
)

var table = api.Table{
	Name: "Site", Plural: "sites", Namespaced: true, Aliases: []string{"ingress", "ingresses", "ing", "httproute"}, Rules: rules,
	Columns: []string{"spec.hosts"},
	Doc: "A Site routes HTTP and HTTPS requests to deployments and services, by host and path. Every machine serves it on ports 80 and 443 " +
		"over IPv6 and IPv4, so the DNS names of its hosts can point to any machine. Options apply in this order: " +
		"trustedProxies, tls and canonicalHost, allow, rateLimit, cors, redirects, maxBody, auth, stripPath, headers.request, " +
		"compress, headers.response. A request's headers may have 32Ki. A machine serves 2,048 requests over 4,096 " +
		"connections at a time; beyond that, it ends those of the client with the most. While pods restart, it holds up to 1,024 " +
		"requests, and HTTP/2 bodies of large or unknown length on up to 128 connections. One site gets at most half of the places " +
		"that others leave free, and one namespace two thirds. Requests also wait for the replacement of a pod whose machine is lost, " +
		"if its grace, or that of all its volumes, is below 9s. With protocol http2, such a pod gets a new connection after 50ms without " +
		"a response.",
	Fields: slices.Concat([]api.Field{
		{Path: "spec.hosts", Type: api.TypeStrings, Spell: spellHost, Show: hostname.Unicode,
			Doc: "The site's host names, as in [shop.example.com, \"*.shop.example.com\"]. By default, all hosts that no other site " +
				"names. An international name such as bücher.example is stored in ASCII, as xn--bcher-kva.example."},
	}, routeFields("spec", false), []api.Field{
		{Path: "spec.routes.*.path", Type: api.TypeString, Required: true,
			Doc: "The route applies to requests whose path begins with these segments. The longest match wins."},
	}, routeFields("spec.routes.*", true), optionFields(), balancerFields, tlsFields(), errorPageFields, maintenanceFields, []api.Field{
		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The site's target."},
	}, recordFields),
	Groups: slices.Concat([]api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "spec.split", Doc: "Other deployments or services that receive a part of the requests, by name."},
		{Path: "spec.split.*", Key: api.KeyName},
		{Path: "spec.routes", Doc: "Routes for some paths, by name. All other requests go to the site's own to."},
		{Path: "spec.routes.*", Key: api.KeyName, Doc: "One route."},
		{Path: "spec.routes.*.split", Doc: "Other deployments or services that receive a part of the route's requests, by name."},
		{Path: "spec.routes.*.split.*", Key: api.KeyName},
	}, optionGroups(), tlsGroups(), recordGroups, []api.Group{
		healthCheckGroup, errorPageGroup, maintenanceGroup,
		{Path: "status", Doc: "The observed state, which loops write."},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the site should reach, and its maintenance."},
	}),
	Moved: map[string]string{
		"spec.tls.certificate":   "write tls: {secret: NAME}, and pass the certificate and its key to `peer secret set NAME pem`",
		"spec.routes.*.services": "write to: web:http, and split: {web-next: 10} to send 10 percent elsewhere",
		"spec.routes.*.port":     "write the port in to, as in to: web:8080",
	},
}

func rules(_ *api.Catalog, f api.Fields, add api.Report) {
	for _, h := range f.Strings("spec.hosts") {
		if !isHostName(strings.TrimPrefix(h, "*.")) {
			add("spec.hosts", "%q is not the name of a host; write only the name, as in shop.example.com or *.example.com", h)
		}
	}
	if !f.Has("spec.to") && len(f.Keys("spec.routes")) == 0 && len(f.Keys(groupRedirects)) == 0 {
		add("spec.to", "a site must send its requests somewhere, as in to: web:http")
	}
	for _, at := range places(f) {
		routeRules(f, at, add)
		optionRules(f, at, add)
	}
	siteOptionRules(f, add)
	reachRules(f, add)
	balancerRules(f, add)
	tlsRules(f, add)
	recordRules(f, add)
	errorPageRules(f, add)
	maintenanceRules(f, add)
}

func isHostName(s string) bool {
	if len(s) == 0 || len(s) > 253 {
		return false
	}
	for label := range strings.SplitSeq(s, ".") {
		if api.CheckName(label) != nil {
			return false
		}
	}
	return true
}
