package routing

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/internal/lazy"
)

// Options holds the filters for the requests of a route. The fields are in the order in which they apply.
type Options struct {
	// Partial says that the route's path may end within a segment of the request's.
	Partial bool `json:",omitempty"`
	// ResponseHeaders replaces headers of each response, refusals included. An empty value removes the header.
	ResponseHeaders map[string]string `json:",omitempty"`
	// CORS lets the pages of other origins read the responses. Their preflights are answered just before Redirect.
	CORS *CORS `json:",omitempty"`
	// Aliases is AliasesRemove or AliasesRefuse for headers with other punctuation than hyphens in their names, or "" to keep them.
	Aliases string `json:",omitempty"`
	// Allow lists the visitors that are admitted. Without any range, all are.
	Allow     Ranges     `json:",omitempty"`
	RateLimit *RateLimit `json:",omitempty"`
	Redirect  *Redirect  `json:",omitempty"`
	MaxBody   int64      `json:",omitempty"` // in bytes; 0 is no limit
	// Reserved lists the headers that only authentication may set. It is the same for all routes of a site, since they may share pods.
	Reserved []string `json:",omitempty"`
	Basic    *Basic   `json:",omitempty"`
	// AskFirst lists the services that must consent before Forward is asked. It is empty without Forward.
	AskFirst []Forward `json:",omitempty"`
	Forward  *Forward  `json:",omitempty"`
	// Strip is removed from the beginning of the path. It has no slash at its end.
	Strip string `json:",omitempty"`
	// RequestHeaders is like ResponseHeaders.
	RequestHeaders map[string]string `json:",omitempty"`
	Compress       bool              `json:",omitempty"`
	// CompressExcept lists the media types that Compress leaves as they are.
	CompressExcept []string `json:",omitempty"`
}

// Values of [Options.Aliases].
const (
	AliasesRemove = "remove"
	AliasesRefuse = "refuse"
)

// Guarded reports whether the options refuse some visitors. o may be nil.
func (o *Options) Guarded() bool {
	return o != nil && (len(o.Allow) > 0 || o.Basic != nil || o.Forward != nil)
}

// Forwards returns the services that are asked about each request, in their order. o may be nil.
func (o *Options) Forwards() []Forward {
	if o == nil || o.Forward == nil {
		return nil
	}
	return append(slices.Clip(o.AskFirst), *o.Forward)
}

// Redirect sends visitors elsewhere.
type Redirect struct {
	From      string // the route's path, without a slash at its end
	To        string // a URL or a path, to which the rest of the request's path and its query are added
	Permanent bool
	Exact     bool `json:",omitempty"` // it applies to the route's path alone, and before all other routes
}

// IsExact reports whether the options are those of an exact redirect. o may be nil.
func (o *Options) IsExact() bool { return o != nil && o.Redirect != nil && o.Redirect.Exact }

// RateLimit limits the requests of each client.
type RateLimit struct {
	Scope    string        // the routes with the same scope count together
	Interval time.Duration // between two requests, on average
	Burst    int64         // the requests that may come at once; at least 1
}

// CORS is cross-origin resource sharing, as in the Fetch standard.
type CORS struct {
	Origins          []string // "*" stands for all
	Methods, Headers []string // that requests may have
	Expose           []string // the headers of responses that scripts may read
	Credentials      bool
	MaxAge           time.Duration // of the answer to a preflight; 0 leaves it to the browser
}

// IsOrigin reports whether a text is "*", or an origin as browsers send it.
func IsOrigin(text string) bool {
	u, err := url.Parse(text)
	return text == "*" || (err == nil && u.Host != "" && text == u.Scheme+"://"+u.Host && !strings.Contains(text, "*"))
}

// IsToken reports whether a text can be the name of a method or a header.
func IsToken(text string) bool { return token().MatchString(text) }

// IsMediaType reports whether a text is a media type without parameters or wildcards, such as text/csv.
func IsMediaType(text string) bool {
	kind, subtype, _ := strings.Cut(text, "/")
	return IsToken(kind) && IsToken(subtype) && !strings.Contains(text, "*")
}

var token = lazy.Regexp(`^[\w.+*-]+$`)

// UserHeader tells a pod who has passed basic authentication.
const UserHeader = "X-Forwarded-User"

// Basic is basic authentication (RFC 7617).
type Basic struct {
	Secret string // its name, in the site's namespace
	// Users holds the password of each user, or a hash of it. It is empty while the machine lacks the secret.
	Users map[string]string `json:",omitempty"`
	// Consume removes the header Authorization from a request that has passed.
	Consume bool `json:",omitempty"`
}

// Forward asks a service whether to admit each request.
type Forward struct {
	Namespace, Service, Port string
	Target                   string   // the path and the query to ask for
	Copy                     []string // the headers of its consent that the pod gets
}

// Ranges is a set of addresses.
type Ranges []netip.Prefix

// Contains reports whether an address is in one of the ranges. The address :: stands for an unknown visitor, and the range ::/128 for
// nobody, so they don't match.
func (rs Ranges) Contains(a netip.Addr) bool {
	return slices.ContainsFunc(rs, func(p netip.Prefix) bool { return p.Contains(a) && !(a.IsUnspecified() && p.IsSingleIP()) })
}

// ParseRanges parses each text with [ParseRange]. An invalid one matches no address.
func ParseRanges(texts []string) (list Ranges) {
	for _, text := range texts {
		p, err := ParseRange(text)
		if err != nil {
			p = netip.Prefix{}
		}
		list = append(list, p)
	}
	return list
}

// ParseRange parses a range in CIDR notation, or a single address.
func ParseRange(text string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(text)
	if a, notAddress := netip.ParseAddr(text); notAddress == nil && a.Zone() == "" {
		p, err = netip.PrefixFrom(a, a.BitLen()), nil
	}

	switch {
	case err != nil:
		return p, fmt.Errorf("%q is neither an IP address nor a range; write it as in 203.0.113.7, 203.0.113.0/24 or 2001:db8::/32", text)
	case p.Addr().Is4In6():
		return p, fmt.Errorf("%q is an IPv4 address in the form of IPv6; write it as in %s", text, p.Addr().Unmap())
	case p != p.Masked():
		return p, fmt.Errorf("%q is not the beginning of its range; write %s, or %s for the one address", text, p.Masked(), p.Addr())
	}
	return p, nil
}
