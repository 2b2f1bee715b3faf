package api_test

import (
	"strings"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
)

// fitSite makes the fields that were drawn for a site consistent.
func fitSite(t *rapid.T, f api.Fields) {
	f["spec.hosts"] = api.List("shop.example.com", "*.example.com")
	for path := range f {
		if api.Below(path, "spec.tls") || api.Below(path, "spec.dns") {
			delete(f, path)
		}
	}
	f["spec.routes.all.path"], f["spec.canonicalHost"] = api.Str("/"), api.Str("shop.example.com")
	f["spec.trustedProxies"], f["spec.pool"] = api.List("192.0.2.0/24"), api.Str("lan")
	f["spec.errorPage.config"], f["lifecycle.maintenance.admit"] = api.Str("pages"), api.List("192.0.2.7")
	f["spec.healthCheck.enabled"], f["spec.healthCheck.shutdownDelay"] = "true", api.Duration(5e9)
	delete(f, "spec.internal")
	places := []string{"spec"}
	for _, name := range f.Keys("spec.routes") {
		places = append(places, api.Child("spec.routes", name))
	}
	for _, at := range places {
		f[at+".to"], f[at+".retries"], f[at+".timeout"] = api.Str("web:http"), "3", api.Duration(1e9)
		if at != "spec" {
			f[at+".path"] = api.Str("/shop/" + at)
		}
		fitRouteOptions(f, at)
		for _, other := range f.Keys(at + ".split") {
			f[api.Child(at+".split", other)] = api.Int(rapid.IntRange(0, 10).Draw(t, "percent"))
		}
	}
	f["spec.redirects.old.path"], f["spec.redirects.old.to"] = api.Str("/old"), api.Str("https://example.com/new")
	if rapid.Bool().Draw(t, "acme") {
		f["spec.tls.acme.email"], f["spec.tls.acme.trust"] = api.Str("a@example.com"), api.Str("/etc/ca.pem")
		f["spec.tls.acme.directory"], f["spec.hosts"] = api.Str("https://example.com/dir"), api.List("shop.example.com")
	} else {
		f["spec.tls.secret"] = api.Str("shop")
	}
}

// fitRouteOptions makes the options that were drawn for a site or a route consistent.
func fitRouteOptions(f api.Fields, at string) {
	valid := map[string]string{
		".allow": api.List("10.0.0.0/8", "::1"), ".auth.basic": api.Str("users"), ".auth.copyHeaders": api.List("Remote-User"),
		".https.trust": api.Str("authority"), ".compressExcept": api.List("text/csv"), ".auth.askFirst": api.List("bouncer:http/check"),
		".rateLimit.per": api.Duration(1e9), ".rateLimit.burst": "5",
		".cors.methods": api.List("PUT"), ".cors.headers": api.List("Authorization"), ".cors.expose": api.List("Etag"),
	}
	for name, value := range valid {
		if f.Has(at + name) {
			f[at+name] = value
		}
	}
	f[at+".auth.forward"], f[at+".https.enabled"], f[at+".https.name"] = api.Str("login:http/verify"), "true", api.Str("pod.example")
	f[at+".rateLimit.requests"], f[at+".cors.origins"] = "10", api.List("https://example.com")
	delete(f, at+".auth.none")
	if !f.Has(at + ".auth.basic") {
		delete(f, at+".auth.passPassword")
	}

	for path := range f {
		if api.Below(path, at+".headers") {
			f[path] = api.Str("max-age=1; a")
		}
		reserved := api.Below(path, at+".headers") && (strings.HasSuffix(path, ".te") || strings.HasSuffix(path, ".host"))
		if reserved || api.Below(path, "spec.redirects") {
			delete(f, path)
		}
	}
}
