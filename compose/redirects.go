package compose

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
)

// redirect is one redirect that a route's middleware makes.
type redirect struct {
	proxy.Redirect
	permanent bool
}

// redirectRegex converts the settings of the middleware redirectRegex, if there are any.
func (o *routeOptions) redirectRegex(middleware string, s proxy.Settings) {
	if len(s) == 0 {
		return
	}

	list, ok := proxy.Redirects(s["regex"], s["replacement"], o.scope)
	o.check(ok, "a site has no counterpart for the pattern of %s%s.redirectregex; it redirects a path, or all below one",
		middlewares, middleware)
	o.check(!o.fields.Has("stripPath"), "the middleware %s redirects a path whose prefix is stripped", middleware)

	for _, r := range list {
		if r.To == "https://"+o.scope.Host+r.Path {
			o.toHTTPS = true
		} else {
			o.redirects = append(o.redirects, redirect{r, proxy.IsTrue(s["permanent"])})
		}
	}
}

// redirectsAll reports whether no request of the route reaches its service.
func (o *routeOptions) redirectsAll() bool {
	if o.prefix != "" && !o.directory {
		return false // the route for /admin also gets /admin.php, and may guard it
	}
	return slices.ContainsFunc(o.redirects, func(r redirect) bool { return !r.Exact && strings.TrimSuffix(r.Path, "/") == o.prefix })
}

// writeRedirects adds the redirects to a site. Of several for one path, the first applies.
func (o *routeOptions) writeRedirects(site api.Fields) {
	for _, r := range o.redirects {
		group := "spec.redirects."
		if r.Exact {
			group += "exact--"
		}
		at := entryAt(site, group, r.Path)
		if site.Has(at + ".path") {
			continue
		}

		site[at+".path"], site[at+".to"] = api.Str(r.Path), api.Str(r.To)
		if r.Exact {
			site[at+".exact"] = "true"
		}
		if r.permanent {
			site[at+".permanent"] = "true"
		}
	}
}
