package site

import (
	"strings"
	"time"

	"starling.dev/starling/api"
)

// Route says where requests go.
type Route struct {
	At   string // the path below which its fields are
	Path string // the beginning of the requests' path
	Port string // name or number
	// Weights holds the share of each deployment or service, in percent. It is empty for a redirect.
	Weights map[string]int
}

// Routes returns the routes of a site. The first one is the site's own, if it has one: it gets the
// requests that no other route matches. Redirects come last.
func Routes(f api.Fields) (list []Route) {
	for _, at := range places(f) {
		name, port, ok := strings.Cut(f.String(at+".to"), ":")
		if !ok {
			continue
		}
		r := Route{At: at, Path: "/", Port: port, Weights: map[string]int{}}
		if at != "spec" {
			r.Path = f.String(at + ".path")
		}
		rest := 100
		for _, other := range f.Keys(at + ".split") {
			r.Weights[other] = int(f.Int(api.Child(at+".split", other)))
			rest -= r.Weights[other]
		}
		r.Weights[name] += rest
		list = append(list, r)
	}

	for _, name := range f.Keys(groupRedirects) {
		at := api.Child(groupRedirects, name)
		list = append(list, Route{At: at, Path: f.String(at + ".path")})
	}
	return list
}

const defaultTimeout = 30 * time.Second

// Timeouts returns the route's limits for the beginning of a response: that of ordinary requests, and that of gRPC. 0 is no limit.
func (r Route) Timeouts(f api.Fields) (requests, grpc time.Duration) {
	timeout := f.Duration(r.At + ".timeout")
	switch {
	case f.Bool(r.At + ".noTimeout"):
		return 0, 0
	case timeout == defaultTimeout:
		return timeout, 0
	}
	return timeout, timeout
}

func (r Route) redirects() bool { return api.Below(r.At, groupRedirects) }

// isExact reports whether a route is a redirect for its path alone.
func (r Route) isExact(f api.Fields) bool { return f.Bool(r.At + ".exact") }

// places returns the paths of the site's own spec and of each of its routes.
func places(f api.Fields) []string {
	list := []string{"spec"}
	for _, name := range f.Keys("spec.routes") {
		list = append(list, api.Child("spec.routes", name))
	}
	return list
}

// routeFields returns the fields that a site and each of its routes have.
func routeFields(at string, required bool) []api.Field {
	return []api.Field{
		{Path: at + ".to", Type: api.TypeString, Required: required,
			Doc: "The deployment or service that receives the requests, and the name or number of its port, as in web:http. It must be in the site's namespace."},
		{Path: at + ".split.*", Type: api.TypeInt,
			Doc: "The percentage of the requests that this deployment or service receives instead, at the same port. The share of one without ready pods goes to the others."},
		{Path: at + ".protocol", Type: api.TypeString, Default: `"http1"`, Enum: []string{ProtocolHTTP1, ProtocolHTTP2},
			Doc: "The protocol for requests to the pods: HTTP/1.1, which WebSockets need, or HTTP/2 without TLS, which gRPC needs."},
		{Path: at + ".timeout", Type: api.TypeDuration, Default: api.Duration(defaultTimeout),
			Doc: "The time limit for the beginning of a pod's response, from the last byte of the request. The rest of the response " +
				"has no limit. An upload that pauses for this long gets 408. With protocol http2, the value 30s does not apply to gRPC, " +
				"whose streams may be quiet for any time. Other values do."},
		{Path: at + ".retries", Type: api.TypeInt, Default: "2",
			Doc: "How many other pods are tried after a failed request. If a pod may have acted on it, only a GET, HEAD, OPTIONS or TRACE without a body is retried."},
	}
}

func routeRules(f api.Fields, at string, add api.Report) {
	if s := f.String(at + ".path"); f.Has(at+".path") && !strings.HasPrefix(s, "/") {
		add(at+".path", "%q does not begin with a slash", s)
	}
	name, port, _ := strings.Cut(f.String(at+".to"), ":")
	if f.Has(at+".to") && (api.CheckName(name) != nil || api.CheckName(port) != nil) {
		add(at+".to", "%q is not a port of a deployment or service; write NAME:PORT, as in web:http or web:8080", f.String(at+".to"))
	}
	sum := int64(0)
	for _, other := range f.Keys(at + ".split") {
		n := f.Int(api.Child(at+".split", other))
		if n < 0 || other == name {
			add(api.Child(at+".split", other), "write the percentage of another deployment or service than %s, from 0 to 100", name)
		}
		sum += n
	}
	if sum > 100 {
		add(at+".split", "the percentages add up to %d; they can be 100 at most", sum)
	}
	add.IntRange(f, at+".retries", 0, 10)
	add.DurationRange(f, at+".timeout", 100*time.Millisecond, 24*time.Hour)
}
