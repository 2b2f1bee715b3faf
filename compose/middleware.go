package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site/routing"
)

const middlewares = "traefik.http.middlewares."

var (
	// dispensable matches the settings of middleware that neither refuse a request nor change its path. Each that a site lacks is named.
	dispensable = lazy.Regexp(`(?i)^(compress|contenttype|errors|retry)\b|` +
		`^headers\.(accesscontrol|addvaryheader|contentsecuritypolicy|custombrowserxss|featurepolicy|hostsproxyheaders|isdevelopment|ssl)`)
)

// routeOptions holds the options that a proxy's labels give a route.
type routeOptions struct {
	prefix    string     // the route's path, without a slash at its end
	directory bool       // the labels have that slash
	fields    api.Fields // below the route
	// users holds the hashes for basic authentication, and usersFrom names their secret.
	users     map[string]string
	usersFrom string
	// The parts of the header Strict-Transport-Security.
	stsSeconds, stsOptions string
	toHTTPS                bool // the route only redirects to HTTPS, as each site with a certificate does
	// problem describes the first label that can't be converted. The route is then left out, since that label may ask for a password.
	problem string
	// ofEntry is set while the middlewares of entry points are added.
	ofEntry bool
	// skipped describes the dispensable settings that have no counterpart.
	skipped []string
	// lost is like [proxy.Front.Lost].
	lost string
	// early holds the headers that are set before a login, and wary names a login that believes no forwarded headers.
	early map[string]string
	wary  string

	scope     proxy.Scope // only for Traefik
	redirects []redirect
	logins    []login // in the order in which they are asked
}

func newRouteOptions(prefix string) *routeOptions {
	prefix, directory := strings.CutSuffix(prefix, "/")
	return &routeOptions{prefix: prefix, directory: directory, fields: api.Fields{}, users: map[string]string{}, early: map[string]string{}}
}

// path returns the route's path as the labels have it.
func (o *routeOptions) path() string {
	if o.directory || o.prefix == "" {
		return o.prefix + "/"
	}
	return o.prefix
}

func (o *routeOptions) check(ok bool, format string, args ...any) {
	if !ok && o.problem == "" {
		o.problem = fmt.Sprintf(format, args...)
	}
}

// validate records a problem if a site would refuse the route's rate limit, CORS or redirects. A mistake in another setting,
// such as a host or a guard, fails the apply.
func (o *routeOptions) validate() {
	const at = "spec.routes.any."
	site := api.Fields{"spec.hosts": api.List("any.test"), at + "path": api.Str("/any"), at + "to": api.Str("any:80")}
	for path, value := range o.fields {
		if api.Below(path, "rateLimit") || (api.Below(path, "cors") && o.fields.Has("cors.origins")) {
			site["spec."+path] = value
		}
	}
	o.writeRedirects(site)

	if _, problems := kinds.Catalog().Normalize("Site", site); len(problems) > 0 {
		o.check(false, "a site refuses its %s: %s", problems[0].Path, problems[0].Message)
	}
}

// set sets a field. Two middlewares for one field can't be combined.
func (o *routeOptions) set(path string, value string) {
	o.check(!o.fields.Has(path) || o.fields[path] == value, "two middlewares set %s", path)
	o.fields[path] = value
}

// addUser adds a user of basic authentication. A site would take anything but a hash for the password, also the rest of one whose
// dollar signs were read as variables.
func (o *routeOptions) addUser(from, user, hash string) {
	isHash := routing.IsUsableHash(hash) || strings.HasPrefix(hash, "{SHA}")
	o.check(user != "" && isHash, "a user of %s has no hash of bcrypt, apr1 or SHA-1; write each $ in it as $$", from)
	o.check(cmp.Or(o.usersFrom, from) == from, "two middlewares ask for a password")
	o.users[user], o.usersFrom = hash, from
}

func labelsOf(s types.ServiceConfig) map[string]string {
	all := map[string]string{}
	maps.Copy(all, s.Labels)
	if s.Deploy != nil {
		maps.Copy(all, s.Deploy.Labels)
	}
	return all
}

// compareFolded orders labels regardless of their case, which Traefik ignores.
func compareFolded(a, b string) int {
	return cmp.Or(cmp.Compare(strings.ToLower(a), strings.ToLower(b)), cmp.Compare(a, b))
}

// localName returns the name of a middleware or service as labels define it.
func localName(text string) string {
	return strings.TrimSuffix(strings.TrimSuffix(text, "@docker"), "@swarm")
}

// maxChain limits the depth of chains of middleware, which may form a cycle.
const maxChain = 4

// middleware adds Traefik's middlewares in a list to a route's options.
func (o *routeOptions) middleware(p *conversion, list string, depth int) {
	labels := p.proxies.middlewares
	for _, name := range proxy.List(list) {
		name = localName(name)
		defined, settings := false, labels.Below(middlewares+name).LowerCase()
		o.noteOrder(name, settings)
		for _, key := range slices.SortedFunc(maps.Keys(labels), compareFolded) {
			setting, ok := strings.CutPrefix(key, middlewares+name+".")
			if !ok {
				continue
			}

			defined = true
			if strings.EqualFold(setting, "chain.middlewares") && depth < maxChain {
				o.middleware(p, labels[key], depth+1)
				continue
			}

			converted := isConvertedWhole(setting) || o.traefikSetting(p, name, setting, labels[key])
			if !converted && dispensable().MatchString(setting) {
				o.dispensableSetting(key, setting, labels[key])
				continue
			}
			o.check(converted, "a site has no counterpart for %s", key)
		}

		o.rateLimit(name, settings.Below("ratelimit"))
		o.redirectRegex(name, settings.Below("redirectregex"))
		o.check(defined, "the project does not define the middleware %s, or does so in two ways; if another one does, add it to %s",
			name, proxyVariable)
		o.check(!lacksGuard(settings), "the middleware %s has no users or address", name)
	}
}

// isConvertedWhole reports whether a setting has a meaning only together with the others of its middleware.
func isConvertedWhole(setting string) bool {
	return slices.Contains([]string{
		"ratelimit.average", "ratelimit.burst", "ratelimit.period",
		"redirectregex.permanent", "redirectregex.regex", "redirectregex.replacement",
	}, strings.ToLower(setting))
}

// rateLimit converts the settings of the middleware rateLimit, if there are any.
func (o *routeOptions) rateLimit(middleware string, s proxy.Settings) {
	if len(s) == 0 {
		return
	}

	average, err1 := strconv.Atoi(cmp.Or(s["average"], "0"))
	burst, err2 := strconv.Atoi(cmp.Or(s["burst"], "1"))
	period, err3 := parseSeconds(cmp.Or(s["period"], "1"))
	o.check(errors.Join(err1, err2, err3) == nil, "the average, burst or period of the middleware %s is no number", middleware)

	o.set("rateLimit.requests", api.Int(average))
	o.set("rateLimit.burst", api.Int(max(burst, 1)))
	o.set("rateLimit.per", api.Duration(cmp.Or(period, time.Second)))
}

// parseSeconds reads a duration as Traefik does: a number without a unit counts seconds.
func parseSeconds(text string) (time.Duration, error) {
	if strings.Trim(text, "0123456789") == "" {
		text += "s"
	}
	return time.ParseDuration(text)
}

// lacksGuard reports whether the settings of a middleware for authentication lack the one that decides.
func lacksGuard(s proxy.Settings) bool {
	return (s.Enabled("basicauth") && s["basicauth.users"] == "") || (s.Enabled("forwardauth") && s["forwardauth.address"] == "")
}

// traefikSetting converts one setting of a middleware, and reports whether it has a counterpart.
func (o *routeOptions) traefikSetting(p *conversion, middleware, setting, value string) bool {
	kind, rest, _ := strings.Cut(setting, ".")
	if strings.EqualFold(kind, "headers") {
		return o.traefikHeader(rest, value)
	}

	switch strings.ToLower(setting) {
	case "basicauth.users":
		for _, entry := range proxy.List(value) {
			user, hash, _ := strings.Cut(entry, ":")
			o.addUser(middleware, user, hash)
		}
		return len(o.users) > 0
	case "basicauth.removeheader":
		if proxy.IsTrue(value) {
			o.set("headers.request.Authorization", api.Str(""))
		} else {
			o.set("auth.passPassword", "true")
		}
	case "forwardauth.address":
		return o.forwardAuth(p, value)
	case "forwardauth.authresponseheaders":
		o.set("auth.copyHeaders", api.List(proxy.List(value)...))
	case "ipallowlist.sourcerange", "ipwhitelist.sourcerange":
		o.set("allow", api.List(masked(proxy.List(value))...))
		return len(proxy.List(value)) > 0 // a site without ranges admits everyone
	case "stripprefix.prefixes":
		o.set("stripPath", "true")
		prefixes := proxy.List(value) // Traefik strips the first that matches
		first := slices.IndexFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(o.prefix+"/", prefix) })
		return first >= 0 && strings.TrimSuffix(prefixes[first], "/") == o.prefix
	case "buffering.maxrequestbodybytes":
		return o.maxBody(value)
	case "compress":
		o.set("compress", strconv.FormatBool(value != "false"))
	case "redirectscheme.port":
		return value == "443"
	case "redirectscheme.scheme":
		o.toHTTPS = true
		return value == "https"
	case "forwardauth.trustforwardheader": // see noteOrder
	case "basicauth.realm": // it is only the title of the browser's prompt
	case "forwardauth.maxresponsebodysize": // it bounds Traefik's memory, and a site streams the response
	case "forwardauth.preservelocationheader": // without it, a relative redirect leads to the login's name in Docker, which no visitor reaches
	case "redirectscheme.permanent": // a site with a certificate serves no request in clear
	case "stripprefix.forceslash": // an empty path is sent as a slash anyway
	default:
		return false
	}
	return true
}

// masked writes ranges with their first addresses. Traefik also accepts 192.0.2.1/24, which a site refuses as a likely mistake.
func masked(ranges []string) []string {
	for i, text := range ranges {
		if p, err := netip.ParsePrefix(text); err == nil {
			ranges[i] = p.Masked().String()
		}
	}
	return ranges
}

// maxBody sets the limit from a number of bytes, which may have a unit such as MB or MiB.
func (o *routeOptions) maxBody(text string) bool {
	size := api.Str(strings.NewReplacer("KB", "k", "B", "").Replace(text))
	o.set("maxBody", size)
	return text == "0" || (api.Fields{"": size}).Bytes("") > 0
}

// traefikHeader converts a setting of the middleware headers.
func (o *routeOptions) traefikHeader(setting, value string) bool {
	group, name, _ := strings.Cut(setting, ".")
	group = strings.ToLower(group)

	if to, ok := map[string]string{"customrequestheaders": "headers.request", "customresponseheaders": "headers.response"}[group]; ok {
		o.set(api.Child(to, name), api.Str(value))
		return name != ""
	}

	if part, ok := map[string]string{"stsincludesubdomains": "; includeSubDomains", "stspreload": "; preload"}[group]; ok {
		if proxy.IsTrue(value) && !strings.Contains(o.stsOptions, part) {
			o.stsOptions += part
		}
		return true
	}
	if group == "stsseconds" {
		o.stsSeconds = value
		return true
	}

	header, ok := map[string][2]string{
		"browserxssfilter": {"X-XSS-Protection", "1; mode=block"}, "contenttypenosniff": {"X-Content-Type-Options", "nosniff"},
		"framedeny": {"X-Frame-Options", "DENY"}, "customframeoptionsvalue": {"X-Frame-Options"},
		"contentsecuritypolicy": {"Content-Security-Policy"}, "permissionspolicy": {"Permissions-Policy"}, "referrerpolicy": {"Referrer-Policy"},
	}[group]
	path := "headers.response." + header[0]
	switch {
	case !ok || value == "false" || value == "":
	case group == "framedeny" && o.fields.Has(path): // the custom value wins, and is read first
	default:
		o.set(path, api.Str(cmp.Or(header[1], value)))
	}
	return ok || group == "forcestsheader" // a site always sends it
}

// guards reports whether the options refuse some visitors.
func (o *routeOptions) guards() bool {
	return len(o.users) > 0 || o.fields.Has("allow") || o.fields.Has("auth.forward")
}

// inheritable reports whether the other routes of a site would get some of the options, if they were the site's own.
func (o *routeOptions) inheritable() bool {
	own := func(path string) bool { return path == "protocol" || path == "https.enabled" }
	return len(o.users) > 0 || o.stsSeconds != "" || len(slices.DeleteFunc(o.fields.Paths(), own)) > 0
}

// write adds the options to the route at a path of a site.
func (o *routeOptions) write(p *conversion, site api.Fields, at string) {
	for path, value := range o.fields {
		if !api.Below(path, "cors") || o.fields.Has("cors.origins") { // without origins, the others share nothing
			site[at+"."+path] = value
		}
	}
	for _, l := range o.logins {
		l.prepare(p)
	}
	if o.stsSeconds != "" && o.stsSeconds != "0" {
		site[at+".headers.response.Strict-Transport-Security"] = api.Str("max-age=" + o.stsSeconds + o.stsOptions)
	}
	if len(o.users) == 0 {
		return
	}

	key := p.key("Secret", o.usersFrom+"-users")
	users := p.object(key, "the users of "+o.usersFrom)
	for user, hash := range o.users {
		users[api.Child(secret.Values, user)] = api.Str(hash)
	}
	site[at+".auth.basic"] = api.Str(key.Name)
}
