package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/lazy"
)

var (
	routerRule = lazy.Regexp(`^(traefik\.(?:http|tcp)\.routers\.[^.]+)\.rule$`)
	// secureEntry matches the names that people give to an entry point for HTTPS.
	secureEntry = lazy.Regexp(`(?i)web[-_]?secure|https`)
	// routingLabel matches the labels that must be known, and knownLabel those that are.
	routingLabel = lazy.Regexp(`^traefik\.(http|tcp)\.`)
	knownLabel   = lazy.Regexp(`^traefik\.\w+\.((services|middlewares|serverstransports)\.|routers\.[^.]+\.` +
		`(rule|rulesyntax|entrypoints|middlewares|service|priority|observability\..*|tls(\.(certresolver|options|passthrough|domains.*))?)$)`)
)

// routers describes Traefik's routers in the labels of one service. The name of a router is the part of its labels before ".rule".
type routers struct {
	labels   proxy.Settings          // folded
	implicit string                  // the name of the container's service in Traefik if the labels declare none
	ignored  bool                    // no Traefik reads the labels
	access   map[string]proxy.Access // by router
	foreign  []string                // the routers that don't lead straight to this service
	ruleless map[string]string       // why a router has no rule, not even a default one
	// defaulted holds the proxy whose defaultRule a router has.
	defaulted map[string]*proxy.Traefik
	// unlabelled says that only the lack of a label of Traefik keeps the service from getting a default rule.
	unlabelled bool

	converted []string    // the routers that sites replace
	routes    []hostRoute // those that they have made
}

// hostRoute names the route that a router has made for one of its scopes.
type hostRoute struct {
	router, host, prefix string
	// onlyHTTPS says that the router serves no request over HTTP.
	onlyHTTPS bool
}

// readRouters judges the routers of a service.
func readRouters(c proxy.Container, traefiks []*proxy.Traefik) *routers {
	written := labelsOf(c.Service)
	r := &routers{labels: proxy.Fold(written), implicit: c.Service.Name + "-" + c.Project.Name, access: map[string]proxy.Access{}}
	seen := c.WithComposeLabels(written)
	readers := slices.DeleteFunc(slices.Clone(traefiks), func(t *proxy.Traefik) bool { return t.Ignores(seen) != "" })
	r.ignored = len(readers) == 0
	r.addDefaultRules(c, readers)

	for _, router := range r.names() {
		if r.ignored {
			r.access[router] = proxy.Access{Private: true, Closed: traefiks[0].Ignores(seen)}
			continue
		}

		through := readers
		if t := r.defaulted[router]; t != nil {
			through = []*proxy.Traefik{t}
		}
		r.access[router] = accessThrough(through, r.labels.Below(router), c)
		r.addGuardsOf(readers, router, c)
		otherTarget := r.otherTarget(router)
		if otherTarget != "" {
			r.foreign = append(r.foreign, router)
		}
		r.close(router, cmp.Or(r.unknownLabel(), otherTarget))
	}
	return r
}

// addDefaultRules gives the routers without a rule that of the first proxy with a defaultRule. A service without any label of Traefik
// gets none: nothing shows that it is meant to be public.
func (r *routers) addDefaultRules(c proxy.Container, readers []*proxy.Traefik) {
	r.defaulted, r.ruleless = map[string]*proxy.Traefik{}, map[string]string{}
	first := slices.IndexFunc(readers, (*proxy.Traefik).HasDefaultRule)
	list := r.httpRouters(c, first >= 0)
	if !hasSetting(r.labels, "traefik.") {
		reaches := func(t *proxy.Traefik) bool { return t.HasDefaultRule() && t.Reaches(c) }
		r.unlabelled = len(list) > 0 && !c.IsTraefik() && slices.ContainsFunc(readers, reaches)
		return
	}

	for _, router := range list {
		if r.ignored || r.labels[router+".rule"] != "" {
			continue
		}
		if first < 0 {
			r.ruleless[router] = "it has no rule; add one, or name the project of a proxy with a defaultRule in " + proxyVariable
			continue
		}

		if c.IsOnBridge() {
			r.ruleless[router] = "it has no rule, and is on Docker's default network, which a proxy rarely reaches; add a rule"
			continue
		}

		rule, err := readers[first].DefaultRule(c, labelsOf(c.Service))
		if err != nil {
			r.ruleless[router] = fmt.Sprintf("it has no rule, and the defaultRule of service %s %v; add a rule", readers[first].Name(), err)
			continue
		}
		r.labels[router+".rule"], r.defaulted[router] = rule, readers[first]
	}
}

// httpRouters returns the routers for HTTP in the labels, or else the one that Traefik makes up. It makes one for any container whose
// image exposes a port, but only those count whose files show that they are meant to be reached.
func (r *routers) httpRouters(c proxy.Container, hasDefaultRule bool) (list []string) {
	const section = "traefik.http.routers"
	for _, name := range r.labels.Names(section) {
		list = append(list, section+"."+name)
	}

	otherProtocol := r.labels.Enabled("traefik.tcp") || r.labels.Enabled("traefik.udp")
	listens := proxy.IsTrue(r.labels["traefik.enable"]) || len(c.Service.Expose) > 0 || len(c.Service.Ports) > 0
	if len(list) == 0 && (r.labels.Enabled("traefik.http.services") || (hasDefaultRule && listens && !otherProtocol)) {
		return []string{section + "." + proxy.Normalize(r.implicit)}
	}
	return list
}

// routersOfFiles judges the routers of a file provider. They are never converted, but may guard a host.
func routersOfFiles(t *proxy.Traefik) *routers {
	r := &routers{labels: t.Files, access: map[string]proxy.Access{}}
	for _, router := range r.names() {
		r.access[router] = t.Access(r.labels.Below(router), proxy.Container{})
	}
	return r
}

// accessThrough returns the access by the first proxy that serves a router to the public, or else by one that may get its requests.
func accessThrough(traefiks []*proxy.Traefik, router proxy.Settings, to proxy.Container) (best proxy.Access) {
	for i, t := range traefiks {
		a := t.Access(router, to)
		if a.Closed == "" {
			return a
		}
		if i == 0 || best.Private {
			best = a
		}
	}
	return best
}

// addGuardsOf gives a router the guards of all proxies, if they are of several projects. Nothing tells which of them the public uses.
func (r *routers) addGuardsOf(traefiks []*proxy.Traefik, router string, to proxy.Container) {
	a := r.access[router]
	isOfAnother := func(t *proxy.Traefik) bool { return t.Container().Project != traefiks[0].Container().Project }
	if a.Closed != "" || !slices.ContainsFunc(traefiks, isOfAnother) {
		return
	}

	for _, t := range traefiks {
		other := t.Access(r.labels.Below(router), to)
		if mayRestrict(t, other, to) {
			r.access[router] = other
			return
		}
		for _, name := range other.Middlewares {
			if other.Closed == "" && !slices.Contains(a.Middlewares, name) {
				a.Middlewares = append(a.Middlewares, name)
			}
		}
	}
	r.access[router] = a
}

// mayRestrict reports whether a proxy may refuse some of the public in a way that no site can, given its access to a service.
func mayRestrict(t *proxy.Traefik, a proxy.Access, to proxy.Container) bool {
	return a.Closed != "" && !a.Private && !t.IsAssumed() && t.Reaches(to)
}

func (r *routers) names() (list []string) {
	for _, key := range slices.Sorted(maps.Keys(r.labels)) {
		if m := routerRule().FindStringSubmatch(key); m != nil {
			list = append(list, m[1])
		}
	}
	return list
}

// close keeps a router from being served, unless the reason is empty.
func (r *routers) close(router, reason string) {
	a := r.access[router]
	a.Closed = cmp.Or(a.Closed, reason)
	r.access[router] = a
}

// unknownLabel describes a label that may be a misspelt guard, or returns "". Traefik then ignores the whole container.
func (r *routers) unknownLabel() string {
	for _, key := range slices.Sorted(maps.Keys(r.labels)) {
		if routingLabel().MatchString(key) && !knownLabel().MatchString(key) {
			return fmt.Sprintf("the label %s is unknown, and may restrict it; check its spelling", key)
		}
	}
	return ""
}

// otherTarget says why a router does not lead to the container with its labels, or returns "".
func (r *routers) otherTarget(router string) string {
	protocol, _, _ := strings.Cut(router, "routers.")
	declared, target := r.labels.Names(protocol+"services"), localName(r.labels[router+".service"])

	switch {
	case len(declared) == 0 && (target == "" || nameOf(target) == nameOf(r.implicit)):
		return ""
	case target == "" && len(declared) > 1:
		return "the labels declare several services, and it names none"
	case target == "":
		target = declared[0]
	}

	settings := r.labels.Below(protocol + "services." + target)
	if !settings.Enabled("loadbalancer") || settings["loadbalancer.server.url"] != "" {
		return fmt.Sprintf("it leads to %s, which is not this container", target)
	}
	if settings["middlewares"] != "" {
		return fmt.Sprintf("the service %s has middlewares of its own; move them to the router", target)
	}
	return ""
}

// target returns the name in Traefik of the service that a router for HTTP leads to.
func (r *routers) target(router string) string {
	return cmp.Or(localName(r.labels[router+".service"]), cmp.Or(r.labels.Names("traefik.http.services")...), r.implicit)
}

// poolOf returns the part of the labels that would declare the service of a router, such as traefik.http.services.web.
func (r *routers) poolOf(router string) string {
	protocol, _, _ := strings.Cut(router, "routers.")
	section := protocol + "services"
	return section + "." + cmp.Or(localName(r.labels[router+".service"]), cmp.Or(r.labels.Names(section)...), r.implicit)
}

// routersTo returns the routers that lead to a pool.
func (r *routers) routersTo(pool string) (list []string) {
	for _, router := range r.names() {
		if r.poolOf(router) == pool {
			list = append(list, router)
		}
	}
	return list
}

// portOf returns the port that the labels declare for a pool, or 0.
func (r *routers) portOf(pool string) int {
	port, _ := strconv.Atoi(r.labels[pool+portSetting])
	return port
}

// onlyTLS reports whether a router gets no request without TLS.
func (r *routers) onlyTLS(router string) bool {
	return r.access[router].TLS || r.labels.Enabled(router+".tls")
}

// usesTLS reports whether a router is for HTTPS.
func (r *routers) usesTLS(router string) bool {
	return secureEntry().MatchString(r.labels[router+".entrypoints"]) || r.onlyTLS(router)
}

// listensInClear reports whether a router gets some requests without TLS.
func (r *routers) listensInClear(router string) bool {
	isPlain := func(entry string) bool { return !secureEntry().MatchString(entry) }
	return !r.usesTLS(router) || (!r.onlyTLS(router) && slices.ContainsFunc(r.access[router].EntryPoints, isPlain))
}

// mayUseTLS reports whether a router may get some requests with TLS.
func (r *routers) mayUseTLS(router string) bool {
	return r.usesTLS(router) || r.access[router].SomeTLS || slices.Contains(r.access[router].EntryPoints, "websecure")
}

// twins returns the other routers with the same rule.
func (r *routers) twins(router string) []string {
	return slices.DeleteFunc(r.names(), func(other string) bool {
		return other == router || r.labels[other+".rule"] != r.labels[router+".rule"]
	})
}

func (r *routers) rule(router string) proxy.Rule { return proxy.ParseRule(r.labels[router+".rule"]) }

// priority returns a router's rank among those that match a request. The highest gets it.
func (r *routers) priority(router string) int {
	stated, _ := strconv.Atoi(r.labels[router+".priority"])
	return cmp.Or(stated, len(r.labels[router+".rule"]))
}

// outranks reports whether a router gets all requests in a scope of one of some other routers, where both listen. A site
// would choose the longer path instead.
func (r *routers) outranks(router string, others *routers, other string, scope proxy.Scope) bool {
	if r.priority(router) <= others.priority(other) || !strings.Contains(strings.ToLower(r.labels[router+".rule"]), scope.Host) {
		return false
	}

	return slices.ContainsFunc(r.rule(router).Scopes(), func(own proxy.Scope) bool {
		return own.Host == scope.Host && strings.HasPrefix(cmp.Or(scope.Prefix, "/"), own.Prefix)
	})
}

// overlaps reports whether a router listens in some, and in all, of the places where one of some other routers does.
func (r *routers) overlaps(router string, others *routers, other string) (some, all bool) {
	theirs := others.access[other].EntryPoints
	shared := slices.DeleteFunc(slices.Clone(theirs), func(name string) bool { return !slices.Contains(r.access[router].EntryPoints, name) })
	if len(shared) == 0 {
		return false, false
	}

	if r.onlyTLS(router) != others.onlyTLS(other) {
		return r.mayUseTLS(router) && others.mayUseTLS(other), false
	}
	return true, len(shared) == len(theirs)
}
