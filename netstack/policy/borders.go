package policy

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/netstack/service"
)

// Borders is the part of a plan that closes projects to each other. It is never modified. Its lists of addresses have no order,
// and may repeat one.
type Borders struct {
	// Pods lists the addresses of all pods of the cluster, and Exempt those of the projects that still admit everybody.
	Pods, Exempt []netip.Addr
	// Groups holds the admissions that a local pod has or uses, sorted by name.
	Groups []Group
	// Published lists the ports of local pods to which other machines pass connections on.
	Published []Entrance
}

// Group is an [Admission] with the addresses of its clients, and of the pods that have it.
type Group struct {
	Name   string
	Anyone bool // everybody may connect; From is empty
	From   []netip.Addr
	// Ranges admit further clients, unless they are pods.
	Ranges []netip.Prefix
	To     []netip.Addr
	Ports  []Port // empty admits all ports
}

// Member is a pod with all its addresses.
type Member struct {
	*service.Pod
	Addresses []netip.Addr
	// Local says that it is on this machine, or is moving to or from it.
	Local bool
}

// MakeBorders returns the borders of one machine, without the published ports. It takes time in proportion to the pods.
func MakeBorders(pods []Member, admissions Admissions) *Borders {
	type admitting struct {
		Admission
		pods []Member
	}
	b, byName := &Borders{}, map[string]*admitting{}
	byNamespace := map[string][]Member{AnyNamespace: pods}

	for _, p := range pods {
		b.Pods = append(b.Pods, p.Addresses...)
		if p.OpenProject {
			b.Exempt = append(b.Exempt, p.Addresses...)
		}

		byNamespace[p.Namespace] = append(byNamespace[p.Namespace], p)
		for _, a := range admissions.Of(*p.Pod) {
			if byName[a.name] == nil {
				byName[a.name] = &admitting{Admission: a}
			}
			byName[a.name].pods = append(byName[a.name].pods, p)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		a := byName[name]
		if g, isNeeded := a.group(byNamespace[a.from.Namespace], a.pods); isNeeded {
			b.Groups = append(b.Groups, g)
		}
	}
	return b
}

// group resolves an admission of some servers. The machine needs it if one of them, or of its clients among the candidates, is local.
func (a Admission) group(candidates, servers []Member) (g Group, isNeeded bool) {
	g = Group{Name: a.name, Anyone: a.from.isAnyone() && len(a.ranges) == 0, Ranges: a.ranges, Ports: a.ports}
	for _, p := range servers {
		g.To = append(g.To, p.Addresses...)
		isNeeded = isNeeded || p.Local
	}
	if g.Anyone {
		return g, true
	}

	for _, p := range candidates {
		if a.has(*p.Pod) {
			g.From = append(g.From, p.Addresses...)
			isNeeded = isNeeded || p.Local
		}
	}
	return g, isNeeded
}

// String prints a line for each group. It only counts the addresses, of which there may be thousands.
func (b *Borders) String() string {
	if b == nil {
		return ""
	}

	var text strings.Builder
	fmt.Fprintf(&text, "projects are closed at %d of %d addresses\n", len(b.Pods)-len(b.Exempt), len(b.Pods))
	for _, g := range b.Groups {
		from := fmt.Sprintf("%d addresses", len(g.From))
		if g.Anyone {
			from = "anyone"
		}
		fmt.Fprintf(&text, "  %s: from %s to %d addresses%s\n", g.Name, cmp.Or(join(g.Ranges), from), len(g.To), portsText(g.Ports))
	}
	return text.String()
}
