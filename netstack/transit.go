package netstack

// Transit says which traffic a machine must not forward between its own networks. Pods need
// forwarding, and the kernel has one switch for all links.
type Transit struct {
	// IPv4 and IPv6 are true for the families that the machine would not forward without a peer.
	IPv4, IPv6 bool
	Bridges    []Bridge // sorted by name
}

// TransitChain is the chain that drops and counts such traffic.
const TransitChain = "transit"

// Bridge is a bridge of another program.
type Bridge struct {
	Name string
	// Guests is true if only containers or virtual machines of this machine are attached. Their
	// program needs forwarding too, and finds it on if it starts after the peer.
	Guests bool
}

// chains returns the chain that drops the traffic, or nothing if the machine is a router.
func (t Transit) chains() []Chain {
	if !t.IPv4 && !t.IPv6 {
		return nil
	}
	rules := []Rule{{Established: true, Verdict: Accept, Why: "open connections stay"}}
	for _, link := range []string{anyPodLink, TranslatorLink, TunnelLink} {
		rules = append(rules,
			Rule{In: LinkMatch{Name: link}, Verdict: Accept, Why: "from the cluster"},
			Rule{Out: LinkMatch{Name: link}, Verdict: Accept, Why: "to the cluster"})
	}
	rules = append(rules, Rule{Redirected: true, Verdict: Accept, Why: "published ports"})

	for _, b := range t.Bridges {
		link := LinkMatch{Name: b.Name}
		if b.Guests {
			rules = append(rules, Rule{In: link, Verdict: Accept, Why: "from guests of another program"})
		} else {
			// With the module br_netfilter, frames that stay on a bridge pass this hook too.
			rules = append(rules, Rule{In: link, Out: link, Verdict: Accept, Why: "within a bridge"})
		}
	}

	const why = "this machine is no router; see peer up --router"
	if t.IPv4 {
		rules = append(rules, Rule{IPv4: true, Counted: true, Verdict: Drop, Why: why})
	}
	if t.IPv6 {
		rules = append(rules, Rule{IPv6: true, Counted: true, Verdict: Drop, Why: why})
	}
	return []Chain{{Name: TransitChain, Type: "filter", Hook: "forward", Priority: 1, Rules: rules}}
}
