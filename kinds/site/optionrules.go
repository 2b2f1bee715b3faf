package site

import (
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/site/routing"
)

var (
	keyHeader  = api.KeyRule{Name: "header", Check: checkHeader}
	headerName = lazy.Regexp(`^[A-Za-z0-9_-]{1,100}$`)
	// framing lists the headers that delimit messages. Another value would let one request pass for two.
	framing = []string{"connection", "content-length", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade"}
)

func checkHeader(name string) error {
	if !headerName().MatchString(name) {
		return errors.New("the name of a header has only letters, digits, - and _")
	}
	if slices.Contains(framing, strings.ToLower(name)) {
		return errors.New("the site sets this header itself, and passes WebSockets on without any setting")
	}
	return nil
}

// siteOptionRules checks the options that concern a whole site.
func siteOptionRules(f api.Fields, add api.Report) {
	rangeRules(f, fieldTrustedProxies, add)
	guardRules(f, add)
	for _, name := range f.Keys(groupRedirects) {
		redirectRules(f, api.Child(groupRedirects, name), add)
	}

	host := f.String(fieldCanonicalHost)
	listed := slices.ContainsFunc(f.Strings("spec.hosts"), func(theirs string) bool { return Takes(host, theirs) })
	if f.Has(fieldCanonicalHost) && (!isHostName(host) || !listed) {
		add(fieldCanonicalHost, "%q is not one of the site's hosts; add it to spec.hosts", host)
	}

	certified := f.Has("spec.tls.secret") || f.Has("spec.tls.acme.email")
	if f.Bool(fieldDefault) && !certified {
		add(fieldDefault, "the site has no certificate; set tls.secret or tls.acme")
	}
	if !f.Bool(fieldPassthrough) {
		return
	}

	if certified {
		add(fieldPassthrough, "with passthrough, the pods have the certificate; remove tls.secret and tls.acme")
	}
	for _, name := range []string{
		"routes", "canonicalHost", "redirects", "maxBody", "auth", "headers", "compress", "https",
		"compressExcept", "rateLimit", "cors", "errorPage", "headerAliases",
	} {
		if path := "spec." + name; f.Has(path) || len(f.Keys(path)) > 0 {
			add(path, "with tls.passthrough, the site can't read requests; remove %s", name)
		}
	}
}

// guardRules refuses a redirect, or a route with its own guard, that another route with the same path could bypass.
func guardRules(f api.Fields, add api.Report) {
	routes := Routes(f)
	for _, r := range routes {
		guards := r.At != "spec" && (f.Has(r.At+".allow") || f.Has(r.At+".auth.basic") || f.Has(r.At+".auth.forward"))
		if !guards && !r.redirects() {
			continue
		}

		// A guard at a path that no request has would guard nothing.
		clean := strings.TrimSuffix(path.Clean(r.Path), "/") == strings.TrimSuffix(r.Path, "/")
		if !clean || strings.ContainsAny(r.Path, patternMarks) {
			add(r.At+".path", "%q is no plain path; write its first segments without patterns or escapes, as in /admin", r.Path)
		}

		rival := func(other Route) bool {
			return other.At != r.At && other.isExact(f) == r.isExact(f) && shortestMatch(f, other) == shortestMatch(f, r)
		}
		if i := slices.IndexFunc(routes, rival); i >= 0 {
			add(r.At+".path", "%s has the same path, and could get the requests instead; keep one of the two", routes[i].At)
		}
	}
}

// shortestMatch returns the shortest path of a request that a route gets. A partial or exact one for /files/ does not get /files.
func shortestMatch(f api.Fields, r Route) string {
	if r.isExact(f) || (f.Bool(r.At+".partial") && r.Path != "/") {
		return r.Path
	}
	return strings.TrimSuffix(r.Path, "/")
}

// optionRules checks the options of the site itself, or of one route.
func optionRules(f api.Fields, at string, add api.Report) {
	rangeRules(f, at+".allow", add)
	authRules(f, at+".auth", add)
	rateLimitRules(f, at+".rateLimit", add)
	corsRules(f, at+".cors", add)
	listRule(f, at+".compressExcept", routing.IsMediaType, "a media type such as text/csv", add)

	for _, group := range []string{at + ".headers.request", at + ".headers.response"} {
		for _, name := range f.Keys(group) {
			path := api.Child(group, name)
			if strings.ContainsFunc(f.String(path), unicode.IsControl) {
				add(path, "the value of a header must be one line")
			}
			address := spellAddress(f.String(path))
			if host, _, _ := strings.Cut(address, ":"); strings.EqualFold(name, "Host") && !(isHostName(host) && isPlain(address)) {
				add(path, "%q is not the name of a host", f.String(path))
			}
		}
	}

	https := at + ".https"
	switch name := f.String(https + ".name"); {
	case !f.Bool(https+".enabled") && (f.Has(https+".name") || f.Has(https+".trust")):
		add(https, "name and trust need enabled: true")
	case f.Has(https+".name") && !isHostName(name):
		add(https+".name", "%q is not the name of a host", name)
	case f.Has(https+".trust") && name == "":
		add(https+".name", "trust needs the name that is in the pods' certificate")
	}
	secretRule(f, https+".trust", add)
}

func rangeRules(f api.Fields, path string, add api.Report) {
	if f.Has(path) && len(f.Strings(path)) == 0 {
		add(path, "the list is empty; remove it, or name a range, as in [10.0.0.0/8]")
	}
	for _, text := range f.Strings(path) {
		if _, err := routing.ParseRange(text); err != nil {
			add(path, "%v", err)
		}
	}
}

// listRule checks each entry of a list. wanted describes a valid one.
func listRule(f api.Fields, path string, valid func(string) bool, wanted string, add api.Report) {
	for _, text := range f.Strings(path) {
		if !valid(text) {
			add(path, "%q is not %s", text, wanted)
		}
	}
}

func secretRule(f api.Fields, path string, add api.Report) {
	if f.Has(path) && api.CheckName(f.String(path)) != nil {
		add(path, "write the name of a secret; its values go in with `peer secret set`") // the text may be a password
	}
}

func redirectRules(f api.Fields, at string, add api.Report) {
	if from := f.String(at + ".path"); f.Has(at+".path") && !strings.HasPrefix(from, "/") {
		add(at+".path", "%q does not begin with a slash", from)
	}
	path := at + ".to"
	if !f.Has(path) {
		return
	}

	to := f.String(path)
	u, err := url.Parse(to)
	absolute := err == nil && slices.Contains([]string{"http", "https", ""}, u.Scheme) && u.Host != ""
	local := err == nil && strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "//")
	switch {
	case (!absolute && !local) || !isPlain(to):
		add(path, "%q is neither a URL such as https://example.com nor a path such as /new", to)
	case strings.ContainsAny(to, "?#"):
		add(path, "the visitor's path and query are added to %q, so it can have no query or fragment", to)
	case local && u.Path == f.String(at+".path"):
		add(path, "requests for %s would be redirected again, without end; choose another path", to)
	case local && routeAt(f, u.Path) == at:
		add(path, "requests for %s would be redirected again, without end; give that path a route, or set exact: true", to)
	}
}

// routeAt returns the place of the route that gets the requests for a path, or "".
func routeAt(f api.Fields, path string) (at string) {
	longest := -1
	for _, r := range Routes(f) {
		if r.isExact(f) && r.Path == path {
			return r.At
		}
		if !r.isExact(f) && strings.HasPrefix(path+"/", strings.TrimSuffix(r.Path, "/")+"/") && len(r.Path) > longest {
			at, longest = r.At, len(r.Path)
		}
	}
	return at
}

func authRules(f api.Fields, auth string, add api.Report) {
	secretRule(f, auth+".basic", add)

	const wanted = "a path at a deployment or service; write NAME:PORT/PATH, as in login:http/verify"
	isForward := func(text string) bool {
		_, ok := parseForward(text)
		return ok
	}
	if f.Has(auth+".forward") && !isForward(f.String(auth+".forward")) {
		add(auth+".forward", "%q is not %s", f.String(auth+".forward"), wanted)
	}
	listRule(f, auth+".askFirst", isForward, wanted, add)
	if f.Has(auth+".askFirst") && !f.Has(auth+".forward") {
		add(auth+".askFirst", "these are asked before the service in forward; name the last one there")
	}
	if f.Bool(auth+".none") && (f.Has(auth+".basic") || f.Has(auth+".forward")) {
		add(auth, "auth has none and a way to authenticate; choose one")
	}

	if f.Has(auth+".passPassword") && !f.Has(auth+".basic") {
		add(auth+".passPassword", "the password is that of basic; set that too")
	}
	if f.Has(auth+".copyHeaders") && !f.Has(auth+".forward") {
		add(auth+".copyHeaders", "the headers come from the service in forward; set that too")
	}
	for _, name := range f.Strings(auth + ".copyHeaders") {
		if err := checkHeader(name); err != nil {
			add(auth+".copyHeaders", "%q: %v", name, err)
		}
	}
}
