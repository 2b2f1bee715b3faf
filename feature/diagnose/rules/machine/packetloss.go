package machine

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
)

var packetLoss = rules.Rule[Links]{
	Kind: "Machine", Code: machine.PacketLoss,
	Means: "A tenth or more of the probes between the machine and others are lost. Late answers don't count. It is a warning if that" +
		" holds for most of its paths.",
	Judge: func(l Links) []finding.Finding {
		const minLoss = 10
		lossy := slices.DeleteFunc(slices.Sorted(maps.Keys(l.Loss)), func(name string) bool { return l.Loss[name] < minLoss })
		if len(lossy) == 0 {
			return nil
		}

		f := aboutLinks(lossy...)
		f.Figures = map[string]string{"percent": strconv.Itoa(l.Loss[lossy[0]])}
		f.Sentence = fmt.Sprintf("%d %% or more of the packets to and from %s are lost; connections are slow or fail", minLoss, someOf(lossy))
		f.Remedy = finding.Advise("See whether the other end loses packets on all its paths, with `peer why machine/%s`.", lossy[0])
		if 2*len(lossy) > len(l.Loss) {
			f.Severity, f.Explains = finding.Warning, finding.Slow|finding.Unreachable
			f.Remedy = finding.Advise("Check the cable, the switch port and the load of the link, and look for errors in `ip -s link`.")
		}
		return []finding.Finding{f}
	},
}
