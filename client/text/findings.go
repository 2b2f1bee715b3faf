package text

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// The severities of findings that are more than a notice.
const (
	warning  = "warning"
	critical = "critical"
)

func isTrouble(severity string) bool { return severity == warning || severity == critical }

func isConflict(f *apiv1.Finding) bool { return f.GetCode() == api.Conflict }

// isHidden reports whether an object has trouble that its verdict does not show.
func isHidden(o *apiv1.ObjectState) bool {
	return o.GetObject().GetVerdict() == "converged" && isTrouble(o.GetSeverity())
}

// phaseOf returns an object's phase, unless that would hide its trouble.
func phaseOf(o *apiv1.ObjectState) string {
	switch {
	case !isHidden(o):
		return ObservedPhase(o)
	case o.GetSeverity() == critical:
		return "not serving"
	}
	return o.GetObject().GetPhase() + " with warning"
}

// ObservedPhase returns the phase of an object, or the word that its machine has for it, such as "asleep".
func ObservedPhase(o *apiv1.ObjectState) string {
	for _, f := range o.GetFindings() {
		isOwn := client.KeyOf(f.GetObject()) == client.KeyOf(o.GetObject().GetKey())
		if phase := f.GetFigures()[apiv1.FigurePhase]; phase != "" && isOwn && o.GetObject().GetVerdict() == "converged" {
			return phase
		}
	}
	return o.GetObject().GetPhase()
}

// lead returns the worst finding of an object in one line, or "".
func lead(o *apiv1.ObjectState) string {
	if len(o.GetFindings()) == 0 {
		return ""
	}
	f := o.GetFindings()[0]
	return f.GetSeverity() + ": " + cmp.Or(f.GetHeadline(), oneLine(f.GetRule()))
}

func (s Style) severity(name string) string {
	return s.paint(map[string]string{warning: sgrYellow, critical: sgrRed}[name], name)
}

// staleAfter is the age from which an observation is printed with its age.
const staleAfter = 5 * time.Second

// findings prints findings with their remedies. Notices, and with aside all of them, follow something more important.
func (s Style) findings(list []*apiv1.Finding, aside bool) string {
	var b strings.Builder
	advised := map[string]bool{}
	for _, f := range list {
		label := "also"
		if !aside && isTrouble(f.GetSeverity()) {
			label = s.severity(f.GetSeverity())
		}

		fmt.Fprintf(&b, "%s: %s", label, f.GetRule())
		if ms := f.GetObservedMs(); ms > 0 && s.Now.Sub(time.UnixMilli(ms)) > staleAfter {
			b.WriteString(s.paint(sgrDim, " (observed "+s.age(ms)+" ago)"))
		}
		b.WriteString("\n")

		if f.GetRemedy() != "" && !advised[f.GetRemedy()] {
			advised[f.GetRemedy()] = true
			fmt.Fprintf(&b, "to do: %s\n", f.GetRemedy())
		}
	}
	return b.String()
}
