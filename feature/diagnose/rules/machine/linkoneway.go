package machine

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
)

var linkOneWay = rules.Rule[Links]{
	Kind: "Machine", Code: machine.LinkOneWay,
	Means: "The machine can't dial another, which calls back instead.",
	Judge: func(l Links) []finding.Finding {
		if len(l.Undialable) == 0 {
			return nil
		}

		f := aboutLinks(l.Undialable...)
		f.Advice = true
		f.Sentence = fmt.Sprintf("%s can't dial %s, so it asks to be called back", l.Self, someOf(l.Undialable))
		f.Remedy = finding.Advise("This is usual for machines behind a NAT; otherwise allow TCP port %d on the way.", l.StreamPort)
		return []finding.Finding{f}
	},
}
