package policy

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/netstack/service"
)

// Outside selects addresses that belong to no pod and no service: those in one of Ranges, and in none of Except.
type Outside struct {
	Ranges, Except []netip.Prefix
}

func (o Outside) has(a netip.Addr) bool {
	contains := func(p netip.Prefix) bool { return p.Contains(a) }
	return slices.ContainsFunc(o.Ranges, contains) && !slices.ContainsFunc(o.Except, contains)
}

// limits reports whether the Allow limits a pod's connections to the outside. It never limits a pod of another namespace.
func (a Allow) limits(p service.Pod) bool {
	return a.Outside != nil && a.Namespace == p.Namespace && service.Match(a.From.Labels, p.Labels)
}

// Limiting returns the Allows that limit a pod, if none of them permits its connection to an address outside.
func Limiting(allows []Allow, from service.Pod, to netip.Addr, port Port) (limiting []Allow) {
	for _, a := range allows {
		if !a.limits(from) {
			continue
		}
		if a.Outside.has(to) && a.opens(port) {
			return nil
		}
		limiting = append(limiting, a)
	}
	return limiting
}

// Source says how a machine recognizes the packets of one of its pods.
type Source struct {
	// Link is the name of the machine's end of the pod's link. It is known before the link exists.
	Link string
	// NAT64 lists the IPv4 addresses from which the NAT64 sends the pod's packets.
	NAT64 []netip.Addr
	// Pending says that the pod uses the NAT64, but its addresses there are not known yet: the pod or the peer is starting.
	Pending bool
}

// Limited is a local pod that may open only some connections to the outside.
type Limited struct {
	Source
	// Pod is the pod's namespace and name.
	Pod string
	// Rules lists the names of its OutsideRules.
	Rules []string
	// Nameservers lists the pod's own name servers, which it may always ask.
	Nameservers []netip.Addr
}

// OutsideRule is an Allow for connections to the outside.
type OutsideRule struct {
	Name string // the Allow's namespace and name
	Outside
	Ports []Port // sorted; empty allows all ports
}

// Limits is the part of a plan that limits connections to the outside.
type Limits struct {
	Pods  []Limited     // sorted by Pod
	Rules []OutsideRule // sorted by name; only those of Pods
	// Unlimited lists the NAT64 addresses of the other local pods, sorted. It is set only if the limits are [Limits.Pending].
	Unlimited []netip.Addr
}

// MakeLimits returns the limits for the pods of one machine. They include pods that have yet to leave it.
func MakeLimits(machine string, pods []service.Pod, allows []Allow, source func(service.Pod) Source) (l Limits) {
	allows = slices.DeleteFunc(slices.Clone(allows), func(a Allow) bool { return a.Outside == nil })
	if len(allows) == 0 {
		return l
	}

	used := map[string]bool{}
	for _, pod := range pods {
		if pod.Machine != machine && pod.Home != machine {
			continue
		}

		limited := Limited{Source: source(pod), Pod: pod.Namespace + "/" + pod.Name, Nameservers: nameservers(pod)}
		for _, a := range allows {
			if !a.limits(pod) {
				continue
			}

			name := a.Namespace + "/" + a.Name
			limited.Rules = append(limited.Rules, name)
			if !used[name] {
				used[name] = true
				l.Rules = append(l.Rules, OutsideRule{name, *a.Outside, slices.SortedFunc(slices.Values(a.Ports), Port.Compare)})
			}
		}

		if len(limited.Rules) > 0 {
			l.Pods = append(l.Pods, limited)
		} else {
			l.Unlimited = append(l.Unlimited, limited.NAT64...)
		}
	}

	if !l.Pending() {
		l.Unlimited = nil
	}
	slices.SortFunc(l.Pods, func(a, b Limited) int { return cmp.Compare(a.Pod, b.Pod) })
	slices.SortFunc(l.Rules, func(a, b OutsideRule) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(l.Unlimited, netip.Addr.Compare)
	return l
}

func nameservers(pod service.Pod) (list []netip.Addr) {
	for _, text := range pod.Nameservers {
		if a, err := netip.ParseAddr(text); err == nil {
			list = append(list, a.Unmap().WithZone(""))
		}
	}
	return list
}

// Pending reports whether a limited pod may send through the NAT64 from an unknown address. The fast path does so while
// a peer starts. Unknown addresses must then open no connections.
func (l Limits) Pending() bool {
	return slices.ContainsFunc(l.Pods, func(p Limited) bool { return p.Pending })
}

// String prints the limits, one line per object.
func (l Limits) String() string {
	var b strings.Builder
	for _, p := range l.Pods {
		fmt.Fprintf(&b, "pod %s on %s", p.Pod, p.Link)
		if len(p.NAT64) > 0 {
			fmt.Fprintf(&b, " and as %s", join(p.NAT64))
		}
		fmt.Fprintf(&b, " is limited to %s", strings.Join(p.Rules, ", "))
		if len(p.Nameservers) > 0 {
			fmt.Fprintf(&b, " and the name servers %s", join(p.Nameservers))
		}
		b.WriteString("\n")
	}

	for _, r := range l.Rules {
		fmt.Fprintf(&b, "outside %s\n", r.text())
	}

	if l.Pending() {
		fmt.Fprintf(&b, "unknown addresses of the NAT64 wait; not limited: %s\n", cmp.Or(join(l.Unlimited), "none"))
	}
	return b.String()
}
