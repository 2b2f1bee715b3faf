package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// usualEntryPoint matches the names that people give to the entry points at the ports 80 and 443.
var usualEntryPoint = lazy.Regexp(`^(https?|web([-_]?secured?)?)$`)

// Traefik holds the settings of one Traefik. The zero value is one outside of the project, whose settings are assumed to be the usual.
type Traefik struct {
	// Files holds the routers, middlewares and TLS options of its file provider as folded labels. Their names end in "@file".
	Files Settings

	container  Container
	static     Settings // in lower case
	unreadable error    // why some settings are unknown
}

// Name returns the name of the proxy's service.
func (t *Traefik) Name() string { return t.container.Service.Name }

// IsAssumed reports whether the project says nothing about the settings.
func (t *Traefik) IsAssumed() bool { return len(t.static) == 0 && t.unreadable == nil }

// Reaches reports whether the proxy can connect to a container.
func (t *Traefik) Reaches(to Container) bool { return t.container.Reaches(to) }

// Ignores returns why the proxy reads none of a container's labels, or "".
func (t *Traefik) Ignores(labels map[string]string) string {
	enable, isSet := Fold(labels)["traefik.enable"]
	if isSet && !IsTrue(enable) {
		return "traefik.enable is not true"
	}
	if len(t.static) == 0 {
		return ""
	}

	reason := fmt.Sprintf("service %s has no provider that reads labels", t.Name())
	for _, provider := range []string{"providers.docker", "providers.swarm"} {
		byDefault, isChosen := t.static[provider+".exposedbydefault"]
		switch {
		case !t.static.Enabled(provider):
		case !isSet && isChosen && !IsTrue(byDefault):
			return fmt.Sprintf("service %s exposes only services with traefik.enable=true", t.Name())
		case !meets(labels, t.static[provider+".constraints"]):
			return fmt.Sprintf("the labels don't meet the constraints of service %s", t.Name())
		default:
			reason = ""
		}
	}
	return reason
}

// Email returns the address with which the proxy orders certificates from Let's Encrypt, or "".
func (t *Traefik) Email() string {
	for _, name := range t.static.Names("certificatesresolvers") {
		acme := t.static.Below("certificatesresolvers." + name + ".acme")
		if isEmail(acme["email"]) && cmp.Or(acme["caserver"], letsEncrypt) == letsEncrypt {
			return acme["email"]
		}
	}
	return ""
}

// Access says how the public reaches a router.
type Access struct {
	// Closed says why no site may serve the router, or is empty.
	Closed string
	// Private says that a closed router gets none of the public's requests, so it keeps none from other routers.
	Private bool
	// Restricted says that a closed router may refuse visitors, whatever its middlewares.
	Restricted bool

	// EntryPoints lists the router's public entry points, and Middlewares those that any of them applies.
	EntryPoints, Middlewares []string
	// TLS says that all of these entry points turn TLS on, and SomeTLS that at least one does.
	TLS, SomeTLS bool
	// Front holds the other settings of these entry points.
	Front Front
}

// Access judges a router, given its settings and the service that it leads to.
func (t *Traefik) Access(router Settings, to Container) Access {
	if t.unreadable != nil {
		return Access{Closed: unreadable(t.Name(), t.unreadable)}
	}

	named := List(strings.ToLower(router["entrypoints"]))
	a := t.entries(named)
	if a.Closed != "" {
		return a
	}

	a.TLS = true
	resolver := router["tls.certresolver"]
	for _, name := range a.EntryPoints {
		entry := t.entryPoint(name)
		a.Middlewares = append(a.Middlewares, entry.middlewares...)
		a.TLS = a.TLS && entry.tls
		a.SomeTLS = a.SomeTLS || entry.tls
		a.Closed = cmp.Or(a.Closed, t.restriction(entry, router))
		a.Front = a.Front.with(entry.front)
		if !router.Enabled("tls") { // its own section replaces that of the entry point
			resolver = cmp.Or(resolver, entry.resolver)
		}
	}
	a.Restricted = a.Closed != ""
	a.Front.Lost = cmp.Or(a.Front.Lost, t.lostForAll())
	if router.Enabled("tls") || a.SomeTLS {
		a.Front.Challenge = t.challenge(resolver, to)
	}

	if !t.Reaches(to) {
		a.Closed = fmt.Sprintf("service %s shares no network with it", t.Name())
	}
	return a
}

func unreadable(service string, cause error) string {
	if twice, ok := errors.AsType[duplicateError](cause); ok {
		return fmt.Sprintf("the settings of service %s may restrict it, and %v; rename or remove one", service, twice)
	}
	return fmt.Sprintf("the settings of service %s may restrict it, and can't be read (%v); mount them from the project, or write a Site",
		service, cause)
}

// entries finds the public ones among the entry points that a router names.
func (t *Traefik) entries(named []string) Access {
	if t.IsAssumed() {
		return assumedEntries(named)
	}

	addresses := t.addresses()
	if len(named) == 0 {
		named = t.defaultEntries(slices.Sorted(maps.Keys(addresses)))
	}

	public := slices.DeleteFunc(t.container.public(addresses), func(name string) bool { return !slices.Contains(named, name) })
	if len(public) == 0 {
		return Access{Private: true, Closed: fmt.Sprintf("service %s does not publish its entry point %s at port 80 or 443 of all "+
			"addresses; use `peer forward`, or write a Site with allow", t.Name(), strings.Join(named, " or "))}
	}

	serving := slices.DeleteFunc(public, func(name string) bool { return t.entryPoint(name).redirects })
	if len(serving) == 0 {
		return Access{Private: true, Closed: "its public entry point only redirects"}
	}
	return Access{EntryPoints: serving}
}

// addresses returns those of the entry points, by name.
func (t *Traefik) addresses() map[string]string {
	addresses := map[string]string{}
	for _, name := range t.static.Names("entrypoints") {
		addresses[name] = t.entryPoint(name).address
	}
	if len(addresses) == 0 {
		addresses["http"] = ":80"
	}
	return addresses
}

func assumedEntries(named []string) Access {
	if len(named) == 0 {
		return Access{EntryPoints: []string{"web", "websecure"}}
	}

	usual := slices.DeleteFunc(slices.Clone(named), func(name string) bool { return !usualEntryPoint().MatchString(name) })
	if len(usual) == 0 {
		return Access{Closed: fmt.Sprintf("the files don't say who reaches the entry point %s; if everyone may, name web or websecure", named[0])}
	}

	for i, name := range usual { // one name for each port, so that routers can be compared
		usual[i] = "websecure"
		if name == "web" || name == "http" {
			usual[i] = "web"
		}
	}
	return Access{EntryPoints: usual}
}

// defaultEntries returns the entry points of a router that names none.
func (t *Traefik) defaultEntries(all []string) []string {
	marked := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !t.entryPoint(name).isDefault })
	if len(marked) > 0 {
		return marked
	}
	return slices.DeleteFunc(all, func(name string) bool { return name == "traefik" }) // that of its own API
}

// restriction describes a setting by which an entry point may refuse a router's visitors, beside middleware, or returns "".
func (t *Traefik) restriction(entry entryPoint, router Settings) string {
	if entry.unknown != "" {
		return fmt.Sprintf("a site has no counterpart for %s of the entry point %s", entry.unknown, entry.name)
	}
	if IsTrue(router["tls.passthrough"]) || (!router.Enabled("tls") && !entry.tls) {
		return ""
	}

	options := inFiles(cmp.Or(router["tls.options"], entry.tlsOptions, "default"))
	section := "traefik.tls.options." + options
	if t.Files.Enabled(section+".clientauth") || (options != "default@file" && !t.Files.Enabled(section)) {
		return fmt.Sprintf("the TLS options %s may ask for a client certificate, which a site can't", options)
	}
	return ""
}
