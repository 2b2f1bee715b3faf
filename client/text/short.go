package text

import (
	"fmt"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
)

// maxBeside limits the findings that a short answer prints after its first one.
const maxBeside = 2

// ShortWhy prints the deepest cause, the last edit and the remedy, and names other problems in a line each. For an object without
// problems, it prints the first notices. [Style.Why] prints everything.
func (s Style) ShortWhy(w *apiv1.WhyResponse) string {
	if w.GetCause().GetHeadline() == "" { // an older peer
		return s.Why(w)
	}

	label, lead := s.verdict(w.GetVerdict()), w.GetCause()
	isWell := w.GetVerdict() == "converged" && !isTrouble(w.GetSeverity())
	if w.GetVerdict() == "converged" && !isWell && w.GetFix() == "" { // with a fix, a person has stopped it
		lead = w.GetFindings()[0]
		label = s.severity(lead.GetSeverity())
	}

	text := labelled(label, lead.GetHeadline()) + indented(lead.GetDetail())
	if isWell {
		text += labelled("now", w.GetDescription())
	}
	edit, _, _ := strings.Cut(w.GetLastEdit(), "; see `")
	text += labelled("last edit", edit) + labelled("to do", lead.GetRemedy())

	rest := otherCauses(lead, w.GetFindings())
	for shown := 0; shown < maxBeside && len(rest) > 0 && (isWell || isTrouble(rest[0].GetSeverity())); shown++ {
		if isWell {
			text += labelled("also", rest[0].GetHeadline()) + indented(rest[0].GetDetail()) + labelled("to do", rest[0].GetRemedy())
		} else {
			text += labelled("also", wholeHeadline(rest[0]))
		}
		rest = rest[1:]
	}
	if len(rest) > 0 {
		text += s.paint(sgrDim, fmt.Sprintf("`peer why --details` shows %s", count(len(rest), "more remark"))) + "\n"
	}
	return text + s.AnyView(w.GetView())
}

// otherCauses returns the first finding of each cause other than that of lead.
func otherCauses(lead *apiv1.Finding, list []*apiv1.Finding) []*apiv1.Finding {
	told := map[string]bool{lead.GetCauseId(): true}
	return slices.DeleteFunc(slices.Clone(list), func(f *apiv1.Finding) bool {
		repeats := told[f.GetCauseId()]
		told[f.GetCauseId()] = true
		return repeats
	})
}

// labelled returns a line with a label, or "" if there is no text.
func labelled(label, text string) string {
	if text == "" {
		return ""
	}
	return label + ": " + text + "\n"
}

// indented prints a detail below its headline. Of a long quote, it prints the beginning and the end.
func indented(detail string) string {
	const first, last = 4, 7
	if detail == "" {
		return ""
	}

	lines := strings.Split(detail, "\n")
	if len(lines) > first+last+1 {
		lines = slices.Replace(lines, first, len(lines)-last, "...")
	}
	return "  " + strings.Join(lines, "\n  ") + "\n"
}
