package checks

import (
	"fmt"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/pod"
)

// A machine is busy if busyShare of its cores work. A workload is named if it takes namedShare of them.
const (
	busyShare  = 0.9
	namedShare = 1.0 / 3
)

// Load has the fields of usage.Load, which explains them.
type Load struct {
	Cores        int
	Used, ByPods float64
	Busiest      api.Key
	ByBusiest    float64
	ByOnePod     float64
}

// Busy reports a machine whose processors all work. That is only evidence, since the work may be intended.
func Busy(self string, l Load) []*apiv1.Finding {
	cores := float64(l.Cores)
	if l.Cores == 0 || l.Used < busyShare*cores {
		return nil
	}

	f := finding.Finding{
		Object: api.Key{Kind: "Machine", Name: self}, Code: machinekind.ProcessorsBusy, Severity: finding.Notice,
		Figures:  map[string]string{finding.FigureEvidence: finding.ForWhy},
		Sentence: "its processors are all busy, so its pods are slow: ",
	}
	switch {
	case l.ByBusiest >= namedShare*cores:
		f.Sentence += fmt.Sprintf("%s takes the largest share", l.Busiest) // no figure, since readers of all namespaces see this
		f.Remedy = finding.Run("If that holds up others, lower or set its resources.cpu with %s, or move it.", "peer edit "+l.Busiest.String())
	case l.ByPods >= l.Used/2:
		f.Sentence += fmt.Sprintf("together they take %.1f of its %d cores", min(l.ByPods, cores), l.Cores)
		f.Remedy = finding.Run("See which take most with %s. Move some of them, or add a machine.", "peer top")
	default:
		f.Figures[finding.FigureEvidence] = "true" // in a lab, these are the other machines
		f.Sentence += fmt.Sprintf("programs outside of its pods take %.1f of its %d cores", min(l.Used-l.ByPods, cores), l.Cores)
		f.Remedy = finding.Advise("Find them with `top` on that machine.")
	}
	return []*apiv1.Finding{observe.ForDoctor(f)}
}

// Computing reports the busiest workload if one of its pods takes most of a core. That is only evidence, which matters if it hangs.
func Computing(l Load) []*apiv1.Finding {
	const mostOfACore = 2.0 / 3
	if l.ByOnePod < mostOfACore {
		return nil
	}

	return []*apiv1.Finding{observe.ForDoctor(finding.Finding{
		Object: l.Busiest, Code: pod.CPUBound, Severity: finding.Notice,
		Figures:  map[string]string{finding.FigureEvidence: "true", finding.FigureExplains: finding.ExplainsWorkers},
		Sentence: "it keeps a processor busy",
		Remedy:   finding.Advise("Look for an endless loop or a costly request. If the work is intended, add workers or raise the timeout."),
	})}
}
