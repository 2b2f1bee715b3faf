package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
)

// Traefik runs middlewares in the order of their list. A site asks its logins first, and then changes the path and the headers.

const requestHeaders = "headers.request"

// lose records the first setting that the route can't honour.
func (o *routeOptions) lose(format string, args ...any) {
	o.lost = cmp.Or(o.lost, fmt.Sprintf(format, args...))
}

// noteOrder records the changes of a request that a middleware with some settings would see. Call it before converting those.
func (o *routeOptions) noteOrder(middleware string, settings proxy.Settings) {
	if settings.Enabled("basicauth") {
		changed := slices.Concat(o.fields.Keys(requestHeaders), o.fields.Strings("auth.copyHeaders"))
		if containsHeader(changed, "Authorization") && len(o.users) == 0 {
			o.lose("the header Authorization is changed before the middleware %s reads it; put that first", middleware)
		}
	}
	if !settings.Enabled("forwardauth") {
		return
	}

	if o.fields.Has("stripPath") {
		o.lose("the prefix is stripped before the middleware %s asks about the path; put that first", middleware)
	}
	if !proxy.IsTrue(settings["forwardauth.trustforwardheader"]) {
		o.wary = middleware
	}
	for name, value := range o.fields.Map(requestHeaders) {
		o.early[name] = value
		delete(o.fields, api.Child(requestHeaders, name))
	}
}

// settleOrder converts the changes of headers that come before a login. onlyTLS says that the route gets no request in clear.
func (o *routeOptions) settleOrder(onlyTLS bool) {
	copied, later := o.fields.Strings("auth.copyHeaders"), o.fields.Keys(requestHeaders)
	for _, name := range slices.Sorted(maps.Keys(o.early)) {
		value := o.early[name]
		isCredential := containsHeader([]string{"Authorization", "Cookie"}, name)
		isOfSite := containsHeader([]string{"Host", "X-Real-IP", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"}, name)

		switch {
		case strings.EqualFold(name, "X-Forwarded-Proto") && value == "https" && onlyTLS: // the site says the same
		case strings.EqualFold(name, "Authorization") && value == "" && len(o.users) > 0: // the site's password check removes it
		case value != "" || isCredential || isOfSite:
			o.lose("the header %s is changed before a login sees it; put the login first in the list of middlewares", name)
		case !containsHeader(copied, name): // a site keeps the visitor's copied headers from the login
			o.fields["auth.copyHeaders"] = api.List(append(o.fields.Strings("auth.copyHeaders"), name)...)
		}

		if !containsHeader(copied, name) && !containsHeader(later, name) {
			o.fields[api.Child(requestHeaders, name)] = api.Str(value)
		}
	}
}

func containsHeader(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}
