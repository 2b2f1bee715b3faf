package loss

import (
	"fmt"
	"slices"

	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
)

// Link is a connection between two machines that a third one carries.
type Link struct{ From, To, Carrier string }

// CarriedLinks returns the links that machines report as carried.
func CarriedLinks(observed []finding.Finding) (list []Link) {
	for _, f := range observed {
		if f.Code != machine.LinkCarried {
			continue
		}
		for _, to := range f.Machines {
			list = append(list, Link{From: f.Machine, To: to, Carrier: f.Carrier})
		}
	}
	return list
}

// links names the machines that reach each other only through a lost one.
func (p *prediction) links() {
	carried := func(a, b string) bool {
		return slices.ContainsFunc(p.facts.Carried, func(l Link) bool { return (l.From == a && l.To == b) || (l.From == b && l.To == a) })
	}
	for _, l := range p.facts.Carried {
		if !p.isLost(l.Carrier) || !slices.Contains(p.remaining, l.From) || !slices.Contains(p.remaining, l.To) {
			continue
		}
		canCarry := func(m string) bool { return m != l.From && m != l.To && !carried(m, l.From) && !carried(m, l.To) }
		if !slices.ContainsFunc(p.remaining, canCarry) {
			p.say(Statement{
				Subject: fmt.Sprintf("the link between %s and %s", min(l.From, l.To), max(l.From, l.To)), Fate: Waits,
				Why: "no other machine can carry it, so the cluster splits; the other statements don't take that into account",
			})
		}
	}
}
