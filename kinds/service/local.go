package service

import (
	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/netstack/service"
)

// The fields with a service's local names.
const (
	FieldNames       = "spec.local.names"
	FieldPodPrefixes = "spec.local.podPrefixes"
	FieldDomains     = "spec.local.domains"
	FieldLinks       = "spec.local.links"
)

const maxLocalName = 253

var localName = lazy.Regexp(`^[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$`)

// IsLocalName reports whether a text is valid in the fields with local names.
func IsLocalName(text string) bool { return len(text) <= maxLocalName && localName().MatchString(text) }

func localRules(f api.Fields, add api.Report) {
	for _, field := range []string{FieldNames, FieldPodPrefixes, FieldDomains} {
		for _, name := range f.Strings(field) {
			if !IsLocalName(name) {
				add(field, "%q is not a name in DNS; write up to 63 lower-case letters, digits, hyphens and underscores between dots", name)
			}
		}
	}
	for _, link := range f.Strings(FieldLinks) {
		namespace, domain := service.SplitLink(link)
		if err := api.CheckName(namespace); err != nil {
			add(FieldLinks, "%v", err)
		} else if link != namespace && !IsLocalName(domain) {
			add(FieldLinks, "%q has no valid domain; write NAMESPACE/DOMAIN, as in shop/proxy", link)
		}
	}
}

func localNames(f api.Fields) service.LocalNames {
	return service.LocalNames{
		Names: f.Strings(FieldNames), PodPrefixes: f.Strings(FieldPodPrefixes), Domains: f.Strings(FieldDomains), Links: f.Strings(FieldLinks),
	}
}
