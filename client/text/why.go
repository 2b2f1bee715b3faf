package text

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// Why prints the cause, the remedy, and the chain that leads to the cause, and then the findings. If the steps are done and
// a finding is more than a notice, that comes first.
func (s Style) Why(w *apiv1.WhyResponse) string {
	var b strings.Builder
	findings := w.GetFindings()
	if w.GetVerdict() == "converged" && isTrouble(w.GetSeverity()) {
		b.WriteString(s.findings(findings, false))
		b.WriteString(s.paint(sgrDim, "its verdict is converged, since all its steps are done") + "\n")
		if w.GetFix() != "" { // a person has stopped it
			fmt.Fprintf(&b, "also: %s\nto do: %s\n", w.GetSentence(), w.GetFix())
		}
		return b.String() + background(w) + s.AnyView(w.GetView())
	}

	fmt.Fprintf(&b, "%s: %s\n", s.verdict(w.GetVerdict()), w.GetSentence())
	if w.GetFix() != "" {
		fmt.Fprintf(&b, "to do: %s\n", w.GetFix())
	}
	for i, l := range w.GetChain() {
		mark := "  "
		if i > 0 {
			mark = "  " + strings.Repeat("  ", i-1) + "└ "
		}
		orderOnly := i+1 < len(w.GetChain()) && w.GetChain()[i+1].GetRelation() == "after"
		b.WriteString(s.paint(sgrDim, mark+s.link(l.GetStep(), orderOnly)) + "\n")
	}

	isCause := func(f *apiv1.Finding) bool { return strings.Contains(w.GetSentence(), f.GetRule()) }
	findings = slices.DeleteFunc(slices.Clone(findings), isCause)
	return b.String() + s.findings(findings, true) + background(w) + s.AnyView(w.GetView())
}

// background prints the object's description and its last edit.
func background(w *apiv1.WhyResponse) (text string) {
	if w.GetDescription() != "" {
		text += "now: " + w.GetDescription() + "\n"
	}
	if w.GetLastEdit() != "" {
		text += "last edit: " + w.GetLastEdit() + "\n"
	}
	return text
}

// link describes one step of the chain, and whether it only waits for its turn. The last step is the cause,
// which the sentence describes in full.
func (s Style) link(st *apiv1.StepStatus, orderOnly bool) string {
	text := fmt.Sprintf("%s is %s", stepName(st), st.GetState())
	if st.GetWaitsFor() != "" && (st.GetState() != "undoing" || !strings.HasPrefix(st.GetWaitsFor(), "machine/")) {
		text = fmt.Sprintf("%s waits for %s", stepName(st), st.GetWaitsFor())
		if orderOnly {
			text += " (order only)"
		}
	}
	if st.GetMachine() != "" && !strings.Contains(text, "/") { // it would read as the machine of the other object
		text += " on " + st.GetMachine()
	}
	if failedUndo := st.GetCode() == api.UndoFailed; st.GetSinceMs() > 0 && !failedUndo { // its time is that of the last attempt
		text += " for " + s.age(st.GetSinceMs())
	}
	if st.GetCode() != "" {
		text += ": " + st.GetCode()
	}
	return text
}

// stepName returns a step or a target as the subject of a sentence.
func stepName(st *apiv1.StepStatus) string {
	if st.GetTarget() {
		return st.GetStep()
	}
	return "step " + st.GetStep()
}
