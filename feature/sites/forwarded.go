package sites

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/feature/sites/filter"
	"starling.dev/starling/internal/netutil"
)

// origin says who sent a request, and how.
type origin struct {
	client netip.Addr
	source netip.Addr // see [Site.sourceOf]
	// proxies lists the trusted proxies that the request has passed, the last one first.
	proxies []netip.Addr
	scheme  string
	trusted bool    // the sender is a trusted proxy
	caller  *Caller // nil unless the site is internal
}

// senderOf returns the address at the other end of a connection.
func senderOf(remote string) netip.Addr { return netutil.AddressOf(remote).Unmap().WithZone("") }

// maxProxies limits the hops that are followed.
const maxProxies = 8

// originOf follows X-Forwarded-For from its end for as long as the senders are trusted. Anyone can have written the rest.
// The sender of a PROXY header passes the visitor's bytes on as they are, so then only a proxy that the header names can be trusted.
func (s Site) originOf(r *http.Request, sender netip.Addr, header proxyHeader) origin {
	trusted := s.TrustedProxies
	o := origin{client: cmp.Or(header.visitor, sender), scheme: "http"}
	if r.TLS != nil || header.secure {
		o.scheme = "https"
	}
	unnamed := header.present && !header.visitor.IsValid()
	if unnamed || !trusted.Contains(o.client) {
		return o
	}

	o.trusted = true
	scheme, _, _ := strings.Cut(strings.ToLower(r.Header.Get("X-Forwarded-Proto")), ",")
	if scheme == "http" || scheme == "https" {
		o.scheme = scheme
	}

	forwardedFor := r.Header["X-Forwarded-For"]
	for _, hop := range slices.Backward(strings.Split(strings.Join(forwardedFor, ","), ",")) {
		if forwardedFor == nil || !trusted.Contains(o.client) || len(o.proxies) == maxProxies {
			break
		}
		o.proxies, o.client = append(o.proxies, o.client), parseHop(strings.TrimSpace(hop))
	}
	return o
}

// sourceOf returns the address by which limits count a request: that of the client, as far as listed proxies report it. A range of
// all addresses lists none, since a visitor could then choose a new address for each request.
func (s Site) sourceOf(sender netip.Addr, o origin) netip.Addr {
	for _, hop := range append([]netip.Addr{sender}, o.proxies...) {
		lists := func(p netip.Prefix) bool { return p.Bits() > 0 && p.Contains(hop) }
		if !slices.ContainsFunc(s.TrustedProxies, lists) {
			return hop
		}
	}
	return o.client
}

// parseHop reads an address with or without a port. For "unknown" and the like it returns ::, which must not count as the proxy itself.
func parseHop(text string) netip.Addr {
	a, err := netip.ParseAddr(text)
	if err != nil {
		a = netutil.AddressOf(text)
	}
	if !a.IsValid() {
		return netip.IPv6Unspecified()
	}
	return a.Unmap().WithZone("")
}

var originHeaders = []string{"X-Forwarded-For", "X-Real-Ip", "X-Forwarded-Host", "X-Forwarded-Proto"}

// isOurs reports whether a header is removed even from a trusted proxy, which may pass on a visitor's.
func isOurs(name string) bool {
	return slices.Contains(originHeaders, name) || name == "Forwarded" || name == callerHeader
}

// setForwarded tells the pod a request's origin. It removes the visitor's own headers about that.
func setForwarded(r *http.Request, o origin) {
	if o.trusted {
		filter.RemoveHeaders(r, isOurs)
	} else {
		filter.RemoveHeaders(r, isForwarded)
	}

	client := o.client.String()
	hops := client
	for _, proxy := range slices.Backward(o.proxies) {
		hops += ", " + proxy.String()
	}

	values := []string{hops, client, r.Host, o.scheme}
	for i, name := range originHeaders {
		r.Header[name] = values[i : i+1 : i+1]
	}
	if o.caller != nil {
		r.Header.Set(callerHeader, o.caller.Namespace+"/"+o.caller.Name)
	}
}

// isForwarded reports whether programs expect a header from their proxy.
func isForwarded(name string) bool {
	return strings.HasPrefix(name, "X-Forwarded-") || name == "Forwarded" || name == "X-Real-Ip"
}
