package machine

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
)

var linkCarried = rules.Rule[Links]{
	Kind: "Machine", Code: machine.LinkCarried,
	Means: "The machine and another can't dial each other, so a third one carries their connections. " +
		"Both try the direct way every 20 seconds. A connection has one carrier at most. A machine carries up to 2,048, and a pair " +
		"needs about three.",
	Judge: func(l Links) (list []finding.Finding) {
		byCarrier := map[string][]string{}
		for _, c := range l.Carried {
			byCarrier[c.By] = append(byCarrier[c.By], c.To)
		}

		for _, carrier := range slices.Sorted(maps.Keys(byCarrier)) {
			f := aboutLinks(byCarrier[carrier]...)
			f.Carrier, f.Advice = carrier, true
			f.Sentence = fmt.Sprintf("%s reaches %s only through %s, which carries the connections and can't read them",
				l.Self, someOf(f.Machines), carrier)
			f.Remedy = finding.Advise("This is usual between two homes; for a direct link, let TCP port %d into one of its ends.", l.StreamPort)
			list = append(list, f)
		}
		return list
	},
}
