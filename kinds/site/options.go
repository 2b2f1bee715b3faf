package site

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site/routing"
)

// Options returns the options that apply to a route of a site, or nil if there are none. It leaves the users of basic authentication
// empty, since only machines have the values of secrets.
func Options(site api.Key, f api.Fields, r Route) *routing.Options {
	// from returns the path of an option that the route has or inherits.
	from := func(name string) string {
		if f.Has(r.At + name) {
			return r.At + name
		}
		return "spec" + name
	}

	prefix := strings.TrimSuffix(r.Path, "/")
	o := routing.Options{
		ResponseHeaders: headers(f, r.At, ".headers.response"), RequestHeaders: headers(f, r.At, ".headers.request"),
		Allow: Ranges(f, from(".allow")), MaxBody: f.Bytes(from(".maxBody")), Compress: f.Bool(from(".compress")), Reserved: reserved(f),
		Partial: f.Bool(r.At + ".partial"), RateLimit: rateLimitOf(site, f, r), CORS: corsOf(f, r), Aliases: f.String(FieldHeaderAliases),
	}
	if host, isSet := o.RequestHeaders["host"]; isSet {
		o.RequestHeaders["host"] = spellAddress(host)
	}
	for _, kind := range f.Strings(from(".compressExcept")) {
		o.CompressExcept = append(o.CompressExcept, strings.ToLower(kind))
	}
	if r.redirects() {
		o.Redirect = &routing.Redirect{From: prefix, To: f.String(r.At + ".to"), Permanent: f.Bool(r.At + ".permanent"), Exact: r.isExact(f)}
	}
	if f.Bool(r.At + ".stripPath") {
		o.Strip = prefix
	}

	auth := authOf(f, r.At)
	if f.Has(auth + ".basic") {
		o.Basic = &routing.Basic{Secret: f.String(auth + ".basic"), Consume: !f.Bool(auth + ".passPassword")}
	}
	if f.Has(auth + ".forward") {
		o.Forward = new(forwardOf(site, f.String(auth+".forward")))
		o.Forward.Copy = f.Strings(auth + ".copyHeaders")
		for _, text := range f.Strings(auth + ".askFirst") {
			o.AskFirst = append(o.AskFirst, forwardOf(site, text))
		}
	}

	if reflect.ValueOf(o).IsZero() {
		return nil
	}
	return &o
}

// authOf returns the path of the auth that applies to a route.
func authOf(f api.Fields, at string) string {
	if f.Has(at+".auth.basic") || f.Has(at+".auth.forward") || f.Bool(at+".auth.none") {
		return at + ".auth"
	}
	return "spec.auth"
}

// headers returns the headers of a site and one of its routes, with their names in lower case. It returns nil if there are none.
func headers(f api.Fields, at, group string) map[string]string {
	all := map[string]string{}
	for _, place := range []string{"spec", at} {
		own := f.Map(place + group)
		for _, name := range slices.Sorted(maps.Keys(own)) {
			all[strings.ToLower(name)] = own[name]
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// reserved returns the headers that any authentication of a site passes to pods. Credentials are not among them, since it must read them.
func reserved(f api.Fields) (names []string) {
	for _, at := range places(f) {
		names = append(names, f.Strings(at+".auth.copyHeaders")...)
		if f.Has(at + ".auth.basic") {
			names = append(names, routing.UserHeader)
		}
	}

	isCredential := func(name string) bool {
		return strings.EqualFold(name, "Authorization") || strings.EqualFold(name, "Cookie")
	}
	return slices.DeleteFunc(names, isCredential)
}

// Ranges returns the addresses in a field. An invalid entry matches no address.
func Ranges(f api.Fields, path string) routing.Ranges { return routing.ParseRanges(f.Strings(path)) }

// asked returns the services that an auth asks about each request, as it writes them.
func asked(f api.Fields, auth string) []string {
	if !f.Has(auth + ".forward") {
		return nil
	}
	return append(f.Strings(auth+".askFirst"), f.String(auth+".forward"))
}

// forwardOf returns the service that a site names. If the text is invalid, nothing answers, and nobody is admitted.
func forwardOf(site api.Key, text string) routing.Forward {
	to, _ := parseForward(text)
	to.Namespace = cmp.Or(to.Namespace, site.Namespace)
	return to
}

// parseForward reads NAME[.NAMESPACE]:PORT[/PATH].
func parseForward(text string) (f routing.Forward, ok bool) {
	address, path, _ := strings.Cut(text, "/")
	host, port, _ := strings.Cut(address, ":")
	name, namespace, qualified := strings.Cut(host, ".")

	f = routing.Forward{Namespace: namespace, Service: name, Port: port, Target: "/" + path}
	named := api.CheckName(name) == nil && api.CheckName(port) == nil && (!qualified || api.CheckName(namespace) == nil)
	return f, named && isPlain(path) && !strings.Contains(path, "#")
}

// isPlain reports whether a text has only visible ASCII characters.
func isPlain(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}
