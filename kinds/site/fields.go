package site

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
)

// Paths of the options that concern a whole site.
const (
	fieldTrustedProxies = "spec.trustedProxies"
	fieldCanonicalHost  = "spec.canonicalHost"
	fieldPassthrough    = "spec.tls.passthrough"
	groupRedirects      = "spec.redirects"
	fieldDefault        = "spec.tls.default"
)

// optionFields returns the options of a site and of its routes.
func optionFields() []api.Field {
	fields := slices.Concat([]api.Field{
		{Path: fieldTrustedProxies, Type: api.TypeStrings,
			Doc: "The addresses or ranges of proxies in front of the site, such as a CDN. Their X-Forwarded-For names the visitor, and " +
				"their X-Forwarded-Proto the scheme. Limits ignore the claims of a sender that only 0.0.0.0/0 or ::/0 covers."},
		{Path: fieldInternal, Type: api.TypeBool,
			Doc: "Whether the site serves only pods, which call it by its name, as in http://NAME/. Allows apply to the calling pod. " +
				"It also needs one for the pods of auth.forward, and for port 80 of the machines if its outgoing traffic is limited. " +
				"A pod in its machine's network can't call the site."},
		{Path: fieldPool, Type: api.TypeString,
			Doc: "The Pool from which the site gets addresses of its own. One machine answers for each, and another takes over if it " +
				"is lost. They lead to all sites, by host. Keep members that may not have the certificate out of the pool."},
		{Path: fieldCanonicalHost, Type: api.TypeString, Spell: spellHost,
			Doc: "One of the site's hosts. Requests for the others are redirected to it."},
		{Path: fieldPassthrough, Type: api.TypeBool,
			Doc: "Whether TLS connections that name one of the hosts go to the pods as they are. The pods then need the certificate."},
		{Path: fieldDefault, Type: api.TypeBool,
			Doc: "Whether clients get this site's certificate if they name no host, or one without a certificate. Only one site can have it."},
		{Path: groupRedirects + ".*.path", Type: api.TypeString, Required: true,
			Doc: "The redirect applies to requests whose path begins with these segments, unless a route or redirect has a longer match."},
		{Path: groupRedirects + ".*.to", Type: api.TypeString, Required: true, Spell: spellURL,
			Doc: "The URL or path to which visitors are sent. The rest of their path and their query are added. " +
				"With //example.com, they keep their scheme."},
		{Path: groupRedirects + ".*.permanent", Type: api.TypeBool,
			Doc: "Whether the redirect has the status 308, which browsers remember, and not 307."},
		{Path: "spec.routes.*.stripPath", Type: api.TypeBool,
			Doc: "Whether the route's path is removed from the beginning of each request's. The pod finds it in X-Forwarded-Prefix."},
		{Path: "spec.routes.*.auth.none", Type: api.TypeBool,
			Doc: "Whether the route is exempt from the site's auth."},
	}, routeOptionFields("spec", ""), routeOptionFields("spec.routes.*", " By default, that of the site."))

	fields = slices.Concat(fields, hostingFields("spec"), hostingFields("spec.routes.*"))
	for _, at := range []string{"spec", "spec.routes.*"} {
		fields = append(fields, api.Field{
			Path: at + ".auth.askFirst", Type: api.TypeStrings,
			Doc: "Further deployments or services that must admit each request, such as a list of banned addresses. They are written " +
				"like forward, and asked before it, in this order. The pod gets none of their headers.",
		}, api.Field{
			Path: at + ".auth.passPassword", Type: api.TypeBool, Since: level.Privacy,
			Doc: "Whether the pod gets the header Authorization with the password of basic. It always gets the user in X-Forwarded-User.",
		})
	}
	return append(fields, headerAliasesField, api.Field{
		Path: groupRedirects + ".*.exact", Type: api.TypeBool,
		Doc: "Whether the redirect applies to its path alone, and not to those below. It then comes before all routes.",
	}, api.Field{
		Path: "spec.routes.*.partial", Type: api.TypeBool,
		Doc: "Whether the route's path may end within a segment, so that /admin also matches /admin.php. With stripPath, such a " +
			"request gets 400.",
	}, api.Field{
		Path: fieldExternal, Type: api.TypeStrings, Owner: LoopSites, Doc: "The site's addresses from its pool.",
	})
}

// routeOptionFields returns the options that a site and each of its routes have. inherited ends the text of those that routes inherit.
func routeOptionFields(at, inherited string) []api.Field {
	return []api.Field{
		{Path: at + ".allow", Type: api.TypeStrings,
			Doc: "The addresses or ranges of the only visitors that are admitted, as in [10.0.0.0/8, \"fd00::/8\"]." + inherited},
		{Path: at + ".maxBody", Type: api.TypeBytes,
			Doc: "The largest body of a request, as in 10Mi. 0 is no limit." + inherited},
		{Path: at + ".auth.basic", Type: api.TypeString,
			Doc: "A secret of the same namespace with a value for each user who is admitted: the password, or its hash from htpasswd. " +
				"Hashes may be bcrypt, apr1 or SHA-1."},
		{Path: at + ".auth.forward", Type: api.TypeString,
			Doc: "A deployment or service that is asked about each request, as in login:http/verify, or login.NAMESPACE:http/verify. " +
				"A status of 200 to 299 admits the request, and any other response goes to the visitor. It gets a GET with the " +
				"visitor's headers, X-Forwarded-Method and X-Forwarded-Uri. Another namespace takes the role privileged."},
		{Path: at + ".auth.copyHeaders", Type: api.TypeStrings,
			Doc: "The headers that the pod gets from the response of forward, as in [Remote-User]. No visitor can send them, " +
				"except for Authorization and Cookie on a route without forward."},
		{Path: at + ".headers.request.*", Type: api.TypeString,
			Doc: "The value that this header has in each request to a pod. An empty one removes it." + inherited},
		{Path: at + ".headers.response.*", Type: api.TypeString,
			Doc: "The value that this header has in each response. An empty one removes it." + inherited},
		{Path: at + ".compress", Type: api.TypeBool,
			Doc: "Whether responses with text are compressed with gzip, for visitors who accept it. That applies from 1Ki on, to 64 " +
				"responses at a time on each machine." + inherited},
		{Path: at + ".noTimeout", Type: api.TypeBool,
			Doc: "Whether a pod may take any time for the beginning of its response, regardless of timeout."},
		{Path: at + ".https.enabled", Type: api.TypeBool,
			Doc: "Whether the pods expect TLS. Without trust, any certificate is accepted."},
		{Path: at + ".https.name", Type: api.TypeString, Spell: spellHost,
			Doc: "The host name that the pods are asked for in the handshake."},
		{Path: at + ".https.trust", Type: api.TypeString,
			Doc: "A secret of the same namespace. Its value ca holds a certificate in PEM that must verify those of the pods for name."},
	}
}

// hostingFields returns the rate limits, the rules for other origins and the exceptions from compression of a site or a route.
func hostingFields(at string) []api.Field {
	return slices.Concat(rateLimitFields(at+".rateLimit"), corsFields(at+".cors"), []api.Field{
		{Path: at + ".compressExcept", Type: api.TypeStrings,
			Doc: "The media types that are not compressed, as in [text/csv]. Server-sent events and gRPC never are. " +
				"A route without it has that of the site."},
	})
}

func optionGroups() []api.Group {
	list := []api.Group{
		{Path: "status.loops", Doc: "Further observed state, by loop."},
		{Path: groupOrder, Doc: "The site's addresses from its pool, and the problems of its last certificate order."},
		{Path: groupRedirects, Doc: "Redirects for some paths, by name."},
		{Path: groupRedirects + ".*", Key: api.KeyName, Doc: "One redirect."},
	}
	for _, at := range []string{"spec", "spec.routes.*"} {
		list = append(list, []api.Group{
			{Path: at + ".auth", Doc: "How visitors prove who they are. A route without it has that of the site."},
			{Path: at + ".rateLimit", Form: "write rateLimit: {requests: 100, per: 1m}",
				Doc: "A limit for the requests of each client to each machine. The routes without one share that of the site."},
			{Path: at + ".cors", Form: `write cors: {origins: ["https://app.example.com"]}`,
				Doc: "The pages of other origins that browsers let read the responses. A route without it has that of the site."},
			{Path: at + ".headers", Doc: "Headers to set or remove."},
			{Path: at + ".headers.request", Doc: "Headers of requests, by name."},
			{Path: at + ".headers.request.*", Key: keyHeader},
			{Path: at + ".headers.response", Doc: "Headers of responses, by name."},
			{Path: at + ".headers.response.*", Key: keyHeader},
			{Path: at + ".https", Doc: "TLS on the way to the pods.", Form: "write https: {enabled: true}"},
		}...)
	}
	return list
}
