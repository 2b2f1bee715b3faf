package sites

import (
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
)

// callerHeader tells a pod which pod has called it through an internal site, as NAMESPACE/NAME. Like each header with this prefix, it
// is removed from all requests.
const callerHeader = "X-Forwarded-Pod"

// Caller is a pod of this machine, which may call internal sites. The kernel lets it send only from its own addresses.
type Caller struct {
	api.Key
	Addresses []netip.Addr
	// Source is the address from which the machine connects for it. The pods' machines admit that.
	Source netip.Addr
	// Guarded says that its namespace has Allows.
	Guarded bool `json:",omitempty"`
	// Fenced says that it belongs to a fork, and may call only the internal sites of that.
	Fenced bool `json:",omitempty"`
	// Permitted lists the pods behind internal sites to which it may connect, sorted. It omits a pod if neither is guarded.
	Permitted []netip.AddrPort `json:",omitempty"`
	// Admitted lists the pods of closed projects behind internal sites that admit it, sorted. It omits those of its own project.
	Admitted []netip.AddrPort `json:",omitempty"`
}

// reachable returns those of a service's pods to which the visit may connect.
func (v visit) reachable(pods []netip.AddrPort, traits Traits) []netip.AddrPort {
	c := v.caller
	if c == nil {
		return pods
	}

	if c.Guarded || traits.Guarded {
		pods = among(pods, c.Permitted)
	}
	if traits.Closed && v.site.Namespace != c.Namespace && !v.isLogin {
		pods = among(pods, c.Admitted)
	}
	return pods
}

// among returns the pods that a sorted list has.
func among(pods, sorted []netip.AddrPort) (list []netip.AddrPort) {
	for _, at := range pods {
		if _, has := slices.BinarySearchFunc(sorted, at, netip.AddrPort.Compare); has {
			list = append(list, at)
		}
	}
	return list
}

// callers finds callers by address.
type callers map[netip.Addr]*Caller

func newCallers(list []Caller) *callers {
	index := callers{}
	for i, c := range list {
		for _, a := range c.Addresses {
			index[a] = &list[i]
		}
	}
	return &index
}

// current returns the latest entry of a caller, or the given one if it is gone. c may be nil.
func (cs callers) current(c *Caller) *Caller {
	if c == nil {
		return nil
	}
	if latest := cs[c.Addresses[0]]; latest != nil && latest.Key == c.Key {
		return latest
	}
	return c
}

// internalSite returns the internal site with a name, in any form that the name server knows.
func (t *table) internalSite(host, namespace string) (Site, bool) {
	for _, domain := range []string{".svc." + netstack.Domain, ".svc"} {
		host = strings.TrimSuffix(host, domain)
	}
	if name, other, qualified := strings.Cut(host, "."); qualified {
		host, namespace = name, other
	}

	s, ok := t.internal[[2]string{namespace, strings.ReplaceAll(host, "_", "-")}]
	return s, ok
}

// siteFor returns the site of a request. The caller is nil unless that is an internal one.
func (h *handler) siteFor(host string, sender netip.Addr, secure bool) (Site, *Caller, bool) {
	sites := h.table.Load()

	// With TLS, the client has verified the certificate of another site, and means that.
	if c := (*h.callers.Load())[sender]; c != nil && !secure {
		s, ok := sites.internalSite(host, c.Namespace)
		if c.Fenced && (!ok || s.Namespace != c.Namespace) {
			return Site{}, nil, false
		}
		if ok {
			return s, c, true
		}
	}

	// A call that comes too early or too late must not go to the site without hosts, which any namespace can have.
	s, ok := sites.site(host)
	if ok && len(s.Hosts) == 0 && !secure && h.cluster.Contains(sender) {
		ok = !sites.mayBeInternal(host)
	}
	return s, nil, ok
}

// mayBeInternal reports whether a host could be an internal site to a pod of some namespace.
func (t *table) mayBeInternal(host string) bool {
	for key := range t.internal {
		if _, known := t.internalSite(host, key[0]); known {
			return true
		}
	}
	return len(t.internal) > 0 && strings.HasSuffix(strings.TrimSuffix(host, "."+netstack.Domain), ".svc")
}
