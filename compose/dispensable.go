package compose

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/site/routing"
)

// dispensableSetting converts a setting of a middleware that refuses nobody, or else skips it.
func (o *routeOptions) dispensableSetting(label, setting, value string) {
	if strings.EqualFold(setting, "headers.sslredirect") && !o.ofEntry { // with it, a router for HTTP serves nothing
		o.toHTTPS = o.toHTTPS || proxy.IsTrue(value)
		return
	}
	if o.corsOrCompression(strings.ToLower(setting), value) {
		return
	}

	if o.ofEntry {
		label += " of its entry point"
	}
	o.skipped = append(o.skipped, label)
}

// corsOrCompression reports whether a setting has a counterpart. As in Traefik, the first middleware with a setting decides.
func (o *routeOptions) corsOrCompression(setting, value string) bool {
	set := func(path, field string) bool {
		o.fields[path] = cmp.Or(o.fields[path], field)
		return o.fields[path] == field
	}
	setList := func(path string, valid func(string) bool) bool {
		all := proxy.List(value)
		usable := slices.DeleteFunc(slices.Clone(all), func(text string) bool { return !valid(text) })
		return len(usable) > 0 && set(path, api.List(usable...)) && len(usable) == len(all)
	}

	switch setting {
	case "compress.excludedcontenttypes":
		return setList("compressExcept", routing.IsMediaType) && set("compress", "true")
	case "compress.minresponsebodybytes", "compress.encodings", "compress.defaultencoding":
		set("compress", "true") // with the site's own threshold and encoding
	case "headers.accesscontrolalloworiginlist":
		return setList("cors.origins", routing.IsOrigin)
	case "headers.accesscontrolallowmethods":
		return setList("cors.methods", routing.IsToken)
	case "headers.accesscontrolallowheaders":
		return setList("cors.headers", routing.IsToken)
	case "headers.accesscontrolexposeheaders":
		return setList("cors.expose", routing.IsToken)
	case "headers.accesscontrolallowcredentials":
		return set("cors.credentials", api.Bool(proxy.IsTrue(value)))
	case "headers.accesscontrolmaxage":
		age, err := parseSeconds(value)
		return err == nil && age > 0 && set("cors.maxAge", api.Duration(age))
	case "headers.addvaryheader": // a site always does
		return true
	}
	return false
}
