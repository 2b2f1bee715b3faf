package confine

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
)

const (
	fieldHosts     = "spec.hosts"
	passwordLength = 24
)

// IsSite reports whether a key is that of a site.
func IsSite(key api.Key) bool { return key.Kind == site.All().Kind }

// site confines the spec of a site. It returns the reason if the fork can't have it.
func (f *Fork) site(s *spec) (why string) {
	places := []string{"spec"}
	for _, name := range s.fields.Keys("spec.routes") {
		places = append(places, api.Child("spec.routes", name))
	}
	for _, at := range places {
		f.forwardAuth(s, at+".auth")
	}
	if site.IsInternal(s.fields) {
		return ""
	}

	hosts := f.HostsFor(s.fields.Strings(fieldHosts))
	if len(hosts) == 0 && s.current.Has(fieldHosts) { // the files have renamed it
		hosts = f.HostsFor(s.current.Strings(fieldHosts))
	}
	switch {
	case len(hosts) == 0:
		return "`peer fork --host` names no host for it"
	case s.fields.Bool("spec.tls.passthrough") && !f.Public:
		return "with tls.passthrough, it can't ask for a password"
	}

	s.fields[fieldHosts] = api.List(hosts...)
	s.leaveOut("spec.pool", "spec.dns", "spec.tls.acme.dns", "spec.tls.default")
	s.remove("spec.canonicalHost", "spec.healthCheck")
	if f.Public {
		return ""
	}

	f.askForPassword(s, "spec.auth")
	for _, route := range places[1:] { // a route's auth replaces that of the site
		s.remove(route + ".auth.none")
		if len(s.fields.Sub(route+".auth")) > 0 && !s.fields.Has(route+".auth.basic") {
			f.askForPassword(s, route+".auth")
		}
	}
	return ""
}

func (f *Fork) askForPassword(s *spec, auth string) {
	s.fields[auth+".basic"] = api.Str(fork.LoginSecret)
	f.needed[secret.Key(f.Name, fork.LoginSecret)] = api.Fields{api.Child(secret.Generate, fork.LoginUser): api.Int(passwordLength)}
}

// forwardAuth keeps a site from sending its requests to another namespace. The fork's password then takes the place of that login,
// also in a public fork.
func (f *Fork) forwardAuth(s *spec, auth string) {
	leaves := false
	moved := func(text string) string {
		server, rest, _ := strings.Cut(text, ":")
		name, namespace, qualified := strings.Cut(server, ".")
		if qualified && namespace != f.Source && namespace != f.Name {
			leaves = true
		}
		return name + ":" + rest
	}

	if s.fields.Has(auth + ".forward") {
		s.fields[auth+".forward"] = api.Str(moved(s.fields.String(auth + ".forward")))
	}
	if first := slices.Clone(s.fields.Strings(auth + ".askFirst")); len(first) > 0 {
		for i := range first {
			first[i] = moved(first[i])
		}
		s.fields[auth+".askFirst"] = api.List(first...)
	}

	if leaves {
		s.remove(auth+".forward", auth+".askFirst", auth+".copyHeaders")
		s.name("its login in another namespace")
		f.askForPassword(s, auth)
	}
}
