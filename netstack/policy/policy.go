package policy

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/labels"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// AnyNamespace matches every namespace.
const AnyNamespace = "*"

// Side selects the pods at one end of connections.
type Side struct {
	Namespace string // AnyNamespace for all
	Labels    map[string]string
	// Parent, if set, selects only the children of that object.
	Parent string
}

func (s Side) has(p service.Pod) bool {
	return (s.Namespace == AnyNamespace || s.Namespace == p.Namespace) && (s.Parent == "" || s.Parent == p.Parent) &&
		service.Match(s.Labels, p.Labels)
}

// isAnyone reports whether the side includes everybody, also outside the cluster.
func (s Side) isAnyone() bool { return s.Namespace == AnyNamespace && len(s.Labels) == 0 }

// Port is an open port.
type Port struct {
	Protocol string // tcp | udp
	Port     uint16
}

// Allow allows pods to open connections to other pods, or to the outside.
type Allow struct {
	api.Key
	From, To Side
	Ports    []Port // empty allows all ports
	// Outside, if set, takes the place of To. Such an Allow limits the pods of From, and does not guard its namespace.
	Outside *Outside
	// OnlyOpens marks one of the [Openings]. It guards no namespace, but counts in a guarded one.
	OnlyOpens bool
}

// Guards reports whether the Allow closes its namespace to the connections that no Allow names.
func (a Allow) Guards() bool { return a.Outside == nil && !a.OnlyOpens }

// Rule is an Allow with the addresses of the current pods.
type Rule struct {
	Name     string
	Anyone   bool         // everybody may connect; From is empty
	From, To []netip.Addr // sorted
	Ports    []Port       // sorted; empty allows all ports
}

// Namespace is a guarded namespace. Connections that no rule allows are refused.
type Namespace struct {
	Name  string
	Rules []Rule
}

// Guarded is a local pod in a guarded namespace.
type Guarded struct {
	Address   netip.Addr
	Namespace string
}

// Plan is the policy that a machine enforces for its own pods.
type Plan struct {
	Pods       []Guarded   // sorted by address
	Namespaces []Namespace // sorted by name; only those of Pods
	// Beyond lists the addresses of pods outside the cluster's prefix, as in mode lan, sorted. They
	// belong to the cluster too.
	Beyond []netip.Addr
	// Closed lists the IPv4 ends of host ports that no rule opens to everybody, sorted. IPv4
	// connections come only from outside the cluster.
	Closed []Entrance
	// Machines lists the addresses of all machines, sorted. Pods can't reach the peers there.
	Machines []netip.Addr
	// Limits is for the pods whose connections to the outside are limited.
	Limits Limits
	// Fences is for the pods of forks.
	Fences Fences
	// Borders is nil on a machine without pods. Metadata has no effect then.
	Borders  *Borders
	Metadata Metadata
}

// Entrance is an address with a port.
type Entrance struct {
	Address netip.Addr
	Port
}

// Make returns the plan for the pods of one machine, without the limits of [MakeLimits].
func Make(machine string, pods []service.Pod, allows []Allow) Plan {
	guarded := map[string][]Allow{}
	for _, a := range allows {
		if a.Outside == nil {
			guarded[a.Namespace] = append(guarded[a.Namespace], a)
		}
	}
	maps.DeleteFunc(guarded, func(_ string, list []Allow) bool { return !slices.ContainsFunc(list, Allow.Guards) })

	var p Plan
	here := map[string]bool{}
	for _, pod := range guardedPods(machine, pods, guarded) {
		p.Pods = append(p.Pods, Guarded{pod.Address, pod.Namespace})
		here[pod.Namespace] = true
	}
	slices.SortFunc(p.Pods, func(a, b Guarded) int { return a.Address.Compare(b.Address) })
	if len(here) == 0 {
		return p
	}

	index := indexPods(pods)
	for name := range here {
		p.Namespaces = append(p.Namespaces, Namespace{name, rules(guarded[name], index)})
	}
	slices.SortFunc(p.Namespaces, func(a, b Namespace) int { return cmp.Compare(a.Name, b.Name) })
	return p
}

// guardedPods returns a machine's pods in the guarded namespaces, by their addresses. One that comes from a member may bring the address
// of another, until this machine has given it a new one. The kernel would refuse a plan with both.
func guardedPods(machine string, pods []service.Pod, guarded map[string][]Allow) map[netip.Addr]service.Pod {
	byAddress := map[netip.Addr]service.Pod{}
	for _, pod := range pods {
		if _, ok := guarded[pod.Namespace]; !ok || pod.Machine != machine || !pod.Address.IsValid() {
			continue
		}
		other, taken := byAddress[pod.Address]
		if !taken || (other.Untrusted && !pod.Untrusted) || (other.Untrusted == pod.Untrusted && pod.ID < other.ID) {
			byAddress[pod.Address] = pod
		}
	}
	return byAddress
}

// rules resolves the Allows of one namespace. It omits an Allow if either end has no pods.
func rules(allows []Allow, pods podIndex) (list []Rule) {
	for _, a := range allows {
		r := Rule{Name: a.Name, Anyone: a.From.isAnyone(), To: addresses(a.To, pods), Ports: slices.Clone(a.Ports)}
		if !r.Anyone {
			r.From = addresses(a.From, pods)
		}
		slices.SortFunc(r.Ports, Port.Compare)
		if (r.Anyone || len(r.From) > 0) && len(r.To) > 0 {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b Rule) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// podIndex lists the pods that have an address, in their own namespace and in [AnyNamespace].
type podIndex = labels.Index[*service.Pod]

func indexPods(pods []service.Pod) podIndex {
	index := podIndex{}
	for i, p := range pods {
		if p.Address.IsValid() {
			index.Add(&pods[i], labels.Terms(p.Namespace, p.Labels))
			index.Add(&pods[i], labels.Terms(AnyNamespace, p.Labels))
		}
	}
	return index
}

func addresses(s Side, pods podIndex) (list []netip.Addr) {
	for p := range pods.SelectedBy(labels.Terms(s.Namespace, s.Labels)) {
		if s.has(*p) {
			list = append(list, p.Address)
		}
	}
	slices.SortFunc(list, netip.Addr.Compare)
	return list
}

// Close closes the host ports of guarded pods to IPv4, unless a rule opens them to everybody.
func (p *Plan) Close(ports []netstack.HostPort) {
	for _, host := range ports {
		for _, protocol := range []string{"tcp", "udp"} {
			port := Port{protocol, host.Port}
			if host.IPv4.IsValid() && !p.isOpen(host.Pod, port) {
				p.Closed = append(p.Closed, Entrance{host.IPv4, port})
			}
		}
	}
	slices.SortFunc(p.Closed, func(a, b Entrance) int {
		return cmp.Or(a.Address.Compare(b.Address), a.Port.Compare(b.Port))
	})
	p.Closed = slices.Compact(p.Closed)
}

// isOpen reports whether everybody may connect to a port of a pod.
func (p *Plan) isOpen(pod netip.Addr, port Port) bool {
	i := slices.IndexFunc(p.Pods, func(g Guarded) bool { return g.Address == pod })
	if i < 0 {
		return true
	}
	n := slices.IndexFunc(p.Namespaces, func(n Namespace) bool { return n.Name == p.Pods[i].Namespace })
	return slices.ContainsFunc(p.Namespaces[n].Rules, func(r Rule) bool {
		_, listed := slices.BinarySearchFunc(r.Ports, port, Port.Compare) // a range has thousands
		return r.Anyone && slices.Contains(r.To, pod) && (len(r.Ports) == 0 || listed)
	})
}

// Compare orders ports by protocol and number.
func (p Port) Compare(q Port) int {
	return cmp.Or(strings.Compare(p.Protocol, q.Protocol), cmp.Compare(p.Port, q.Port))
}

// Empty reports whether the plan has nothing to enforce.
func (p Plan) Empty() bool {
	return len(p.Pods) == 0 && len(p.Machines) == 0 && len(p.Limits.Pods) == 0 && p.Fences.Empty() && p.Borders == nil
}

// String prints the plan, one line per object, without Borders and Metadata.
func (p Plan) String() string {
	var b strings.Builder
	if len(p.Machines) > 0 {
		fmt.Fprintf(&b, "no pod reaches the peers of %s\n", join(p.Machines))
	}
	for _, g := range p.Pods {
		fmt.Fprintf(&b, "pod %s namespace %s\n", g.Address, g.Namespace)
	}
	if len(p.Beyond) > 0 {
		fmt.Fprintf(&b, "of the cluster too: %s\n", join(p.Beyond))
	}
	for _, n := range p.Namespaces {
		fmt.Fprintf(&b, "namespace %s\n", n.Name)
		for _, r := range n.Rules {
			from := join(r.From)
			if r.Anyone {
				from = "anyone"
			}
			fmt.Fprintf(&b, "  %s: from %s to %s%s\n", r.Name, from, join(r.To), portsText(r.Ports))
		}
		b.WriteString("  refuse the rest\n")
	}
	for _, e := range p.Closed {
		fmt.Fprintf(&b, "closed to IPv4: %s . %s . %d\n", e.Address, e.Protocol, e.Port.Port)
	}
	return b.String() + p.Limits.String() + p.Fences.String()
}

func portsText(ports []Port) string {
	var list []string
	for rest := ports; len(rest) > 0; {
		first, n := rest[0], 1
		for n < len(rest) && rest[n] == (Port{first.Protocol, first.Port + uint16(n)}) {
			n++
		}

		text := fmt.Sprintf("%s %d", first.Protocol, first.Port)
		if n > 1 {
			text += fmt.Sprintf("-%d", rest[n-1].Port)
		}
		list, rest = append(list, text), rest[n:]
	}
	if len(list) == 0 {
		return ""
	}
	return " at " + strings.Join(list, ", ")
}

func join[T fmt.Stringer](list []T) string {
	words := make([]string, len(list))
	for i, a := range list {
		words[i] = a.String()
	}
	return strings.Join(words, ", ")
}
