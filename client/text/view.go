package text

import (
	"fmt"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
)

// View says whose view an answer is, which machines were unreachable, and whether a quorum is missing. It
// returns "" if the view is complete.
func (s Style) View(v *apiv1.View) string {
	if len(v.GetUnreachable()) == 0 && v.GetVoters() >= v.GetMajority() && v.GetAskManager() == "" {
		return ""
	}
	return s.AnyView(v)
}

// AnyView is like View, but always names the machine that answered.
func (s Style) AnyView(v *apiv1.View) string {
	if v.GetMachine() == "" {
		return ""
	}
	line := "as seen from " + v.GetMachine()
	if manager := v.GetAskManager(); manager != "" {
		line += ", a member, which can't ask the other machines; run the command on " + manager + " to see all"
	}
	var gone []string
	for _, m := range v.GetUnreachable() {
		if since := v.GetSilentSinceMs()[m]; since > 0 {
			m = fmt.Sprintf("%s (silent for %s)", m, s.age(since))
		}
		gone = append(gone, m)
	}
	if len(gone) > 0 {
		line += "; unreachable: " + strings.Join(gone, ", ")
	}
	if have, need := v.GetVoters(), v.GetMajority(); have < need {
		line += fmt.Sprintf("; no quorum: %d of the required %d voters (see `peer doctor`)", have, need)
	}
	return s.paint(sgrDim, line) + "\n"
}
