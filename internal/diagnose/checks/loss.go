package checks

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	machinekind "starling.dev/starling/kinds/machine"
)

// minLoss is the percentage of lost probes from which a path is reported.
const minLoss = 10

// Loss reports the paths that lose packets, given the percentage of lost probes to each other machine. If most paths do, the fault is
// likely this machine's, and the finding is a warning.
func Loss(percent map[string]int) []*apiv1.Finding {
	lossy := slices.DeleteFunc(slices.Sorted(maps.Keys(percent)), func(name string) bool { return percent[name] < minLoss })
	if len(lossy) == 0 {
		return nil
	}

	f := &apiv1.Finding{
		What: "network", Code: machinekind.PacketLoss, Severity: finding.Notice.String(),
		Figures: map[string]string{"machines": strings.Join(lossy, ","), "percent": strconv.Itoa(percent[lossy[0]])},
		Rule:    fmt.Sprintf("%d %% or more of the packets to and from %s are lost, so connections are slow or fail", minLoss, someOf(lossy)),
		Remedy:  fmt.Sprintf("see whether the other end loses packets on all its paths, with `peer why machine/%s`", lossy[0]),
	}
	if 2*len(lossy) > len(percent) {
		f.Severity = finding.Warning.String()
		f.Remedy = "check the cable, the switch port and the load of the link, and look for errors in `ip -s link`"
	}
	return []*apiv1.Finding{f}
}
