package site

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/hostname"
)

// People may write an international host wherever a spec has one. Visitors, authorities and name servers know only its ASCII form.

// spellHost returns the canonical form of a host or a wildcard, and any other text as it is.
func spellHost(text string) string {
	host := hostname.Canonical(text)
	if !isHostName(strings.TrimPrefix(host, "*.")) {
		return text
	}
	return host
}

// spellAddress returns HOST or HOST:PORT in ASCII.
func spellAddress(text string) string {
	host, _, _ := strings.Cut(text, ":")
	if isPlain(host) {
		return text
	}
	return spellHost(host) + strings.TrimPrefix(text, host)
}

// spellURL returns a URL with its host in ASCII.
func spellURL(text string) string {
	if isPlain(text) {
		return text
	}
	return hostname.CanonicalURL(text)
}

// contactOf returns the email address of the site's account, with its domain in ASCII.
func contactOf(f api.Fields) string {
	email := f.String("spec.tls.acme.email")
	domain := strings.LastIndex(email, "@") + 1
	return email[:domain] + spellAddress(email[domain:])
}

// shownHosts returns [served] for people.
func shownHosts(f api.Fields) (list []string) {
	for _, host := range served(f) {
		list = append(list, hostname.Both(host))
	}
	return list
}
