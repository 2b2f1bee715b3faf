package text

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
)

// Overview prints one line per object, and a summary.
func (s Style) Overview(list []*apiv1.ObjectState) string {
	if len(list) == 0 {
		return "there are no objects\n"
	}

	text, troubled := s.objects(list, s.now), 0
	for _, o := range list {
		if isHidden(o) {
			troubled++
		}
	}
	if troubled > 0 {
		text += fmt.Sprintf("%d of the converged ones with a warning or worse; see `peer why OBJ`\n", troubled)
	}
	return text
}

// maxListed is the number of objects above which a terminal doesn't get all of them.
const maxListed = 24

// objects prints the table of an overview, and counts the verdicts. now returns the last column. Of many objects of several kinds,
// a terminal gets only the apps, and the other objects in trouble. A workload then stands for its pods.
func (s Style) objects(list []*apiv1.ObjectState, now func(*apiv1.ObjectState) string) string {
	isOtherKind := func(o *apiv1.ObjectState) bool {
		return o.GetObject().GetKey().GetKind() != list[0].GetObject().GetKey().GetKind()
	}
	shown := list
	if s.Width > 0 && len(list) > maxListed && slices.ContainsFunc(list, isOtherKind) {
		shown = notable(list)
	}

	text := s.stateTable(shown, now) + "\n" + summary(list)
	if hidden := len(list) - len(shown); hidden > 0 {
		text += s.paint(sgrDim, fmt.Sprintf("-o wide lists %d more: the pods of these apps, and other objects that are well", hidden)) + "\n"
	}
	return text
}

// notable returns the apps, and the objects in trouble whose parent doesn't show it.
func notable(list []*apiv1.ObjectState) []*apiv1.ObjectState {
	troubled := map[string]bool{} // by ID
	for _, o := range list {
		troubled[o.GetObject().GetId()] = !isWell(o)
	}
	return slices.DeleteFunc(slices.Clone(list), func(o *apiv1.ObjectState) bool {
		if !kinds.Catalog().Table(o.GetObject().GetKey().GetKind()).IsWorkload() {
			return isWell(o)
		}
		parent := client.ParentID(o.GetObject())
		return parent != "" && (isWell(o) || troubled[parent])
	})
}

func isWell(o *apiv1.ObjectState) bool {
	return o.GetObject().GetVerdict() == "converged" && !isTrouble(o.GetSeverity())
}

// stateTable prints a row for each object. On a terminal, the last column takes at most one more line.
func (s Style) stateTable(list []*apiv1.ObjectState, now func(*apiv1.ObjectState) string) string {
	if len(list) == 0 {
		return ""
	}

	rows := [][]string{{"OBJECT", "VERDICT", "PHASE", "MACHINE", "NOW"}}
	for _, o := range list {
		note := now(o)
		if room := s.Width - len(continuation); room > 0 && width(note) > room {
			note = string([]rune(note)[:room-1]) + "…"
		}
		rows = append(rows, []string{
			client.KeyOf(o.GetObject().GetKey()).String(), orNone(o.GetObject().GetVerdict()), orNone(phaseOf(o)),
			orNone(machineOf(o.GetObject())), note,
		})
	}
	return s.Table(rows)
}

func summary(list []*apiv1.ObjectState) string {
	counts := map[string]int{}
	for _, o := range list {
		counts[o.GetObject().GetVerdict()]++
	}

	var parts []string
	for _, v := range []string{"converged", "progressing", "blocked", "failed"} {
		if counts[v] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[v], v))
		}
	}
	return fmt.Sprintf("%s: %s\n", count(len(list), "object"), strings.Join(parts, ", "))
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return strconv.Itoa(n) + " " + what + "s"
}

func machineOf(o *apiv1.Object) string {
	return api.Fields(o.GetStatus()).String("status.machine")
}

// now says briefly what blocks the object.
func (s Style) now(o *apiv1.ObjectState) string {
	if o.GetObject().GetVerdict() == "converged" {
		return lead(o)
	}
	for _, states := range [][]string{{"blocked", "retrying"}, {"running", "undoing"}, {"ready"}} {
		for _, st := range o.GetSteps() {
			if slices.Contains(states, st.GetState()) {
				return s.short(st)
			}
		}
	}
	return ""
}

func (s Style) short(st *apiv1.StepStatus) string {
	text := stepName(st) + " is " + st.GetState()
	if st.GetSinceMs() > 0 {
		text += " for " + s.age(st.GetSinceMs())
	}
	if st.GetMessage() != "" {
		text += ": " + oneLine(st.GetMessage())
	}
	return text
}
