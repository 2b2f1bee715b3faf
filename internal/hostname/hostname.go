package hostname

import (
	"net/url"
	"strings"

	"golang.org/x/net/idna"
)

// lookup maps names as browsers do. Unlike idna.Lookup, it accepts a label such as ab--c.
var lookup = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.CheckHyphens(false))

// Canonical returns a host or a wildcard as clients, certificates and DNS spell it: in ASCII, in lower case, and without a dot at its
// end. All spellings of a host have the same result. A text that is no host only loses its case.
func Canonical(host string) string {
	name := strings.TrimPrefix(host, "*.")
	ascii, err := lookup.ToASCII(name)
	if err != nil {
		return strings.ToLower(host)
	}
	return strings.TrimSuffix(host, name) + strings.TrimSuffix(ascii, ".")
}

// Unicode returns a canonical host or wildcard as people write it. It returns any other text as it is.
func Unicode(host string) string {
	name := strings.TrimPrefix(host, "*.")
	text, err := lookup.ToUnicode(name)
	if err != nil || Canonical(text) != name {
		return host
	}
	return strings.TrimSuffix(host, name) + text
}

// Both returns a canonical host for a sentence, as in "bücher.example (xn--bcher-kva.example)". Two hosts can look alike in Unicode,
// and other programs show only ASCII. A host with one spelling stays as it is.
func Both(host string) string {
	if text := Unicode(host); text != host {
		return text + " (" + host + ")"
	}
	return host
}

// CanonicalURL returns a URL or an origin with a canonical host. It returns a text without a host as it is.
func CanonicalURL(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return text
	}
	return strings.Replace(text, u.Hostname(), Canonical(u.Hostname()), 1)
}
