package text

import (
	"fmt"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/past"
)

// Applied prints what a change set did to each object.
func (s Style) Applied(a *apiv1.ApplyResponse) string {
	var b strings.Builder
	for _, taken := range a.GetSnapshots() {
		if taken.GetKind() == string(past.Timed) {
			fmt.Fprintf(&b, "%s has a snapshot in its history, for `peer rollback --with-data`\n", client.KeyOf(taken.GetKey()))
			continue
		}
		fmt.Fprintf(&b, "%s has the snapshot %s/%s\n", client.KeyOf(taken.GetKey()), taken.GetMachine(), taken.GetName())
	}
	for _, o := range a.GetOutcomes() {
		fmt.Fprintf(&b, "%s %s", client.KeyOf(o.GetKey()), o.GetResult())
		if o.GetRev() != "" && o.GetResult() != "deleted" && o.GetResult() != "erased" {
			fmt.Fprintf(&b, " (revision %s)", o.GetRev())
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// Safety says which other machine holds a change set. It returns "" for a change set without changes.
func (s Style) Safety(a *apiv1.ApplyResponse) string {
	where := "no other machine confirmed it yet, so it is on this machine's disk only"
	switch {
	case a.GetChangeSet() == "":
		return ""
	case a.GetHeldBy() != "":
		where = "held by " + a.GetHeldBy() + " too"
	case a.GetAlone():
		where = "there is no other machine to hold it"
	}
	return s.paint(sgrDim, fmt.Sprintf("change set %s; %s", a.GetChangeSet(), where)) + "\n"
}
