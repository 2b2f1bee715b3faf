package text

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// maxAffected limits the objects that are named below a problem.
const maxAffected = 5

// Cluster is like [Style.Overview], and ends with the problems, one for each cause. It only counts those that are silenced.
func (s Style) Cluster(status *apiv1.StatusResponse) string {
	if len(status.GetProblems()) == 0 {
		return s.Overview(status.GetObjects())
	}

	notes := quietNotes(status.GetProblems())
	text := s.objects(status.GetObjects(), func(o *apiv1.ObjectState) string { return cmp.Or(notes.of(o), s.now(o)) })
	if slices.ContainsFunc(status.GetProblems(), isLoud) {
		text += "\n"
	}
	if s.Width == 0 { // scripts may match these lines
		return text + s.problems(status.GetProblems(), (*apiv1.Finding).GetHeadline)
	}
	return text + s.problems(status.GetProblems(), wholeHeadline)
}

func isLoud(p *apiv1.Problem) bool {
	return !p.GetSilenced() && isTrouble(p.GetFinding().GetSeverity())
}

// problems lists the problems that need a person, and counts those that are silenced.
func (s Style) problems(problems []*apiv1.Problem, headline func(*apiv1.Finding) string) (text string) {
	var loud, silenced int
	var lines strings.Builder
	for _, p := range problems {
		if p.GetSilenced() {
			silenced++
		} else if f := p.GetFinding(); isLoud(p) {
			loud++
			lines.WriteString(strings.Replace(s.hanging("", f.GetSeverity(), headline(f)), f.GetSeverity(), s.severity(f.GetSeverity()), 1))
			lines.WriteString(s.hanging("  ", "also affected", affectedBy(p)))
		}
	}

	if loud > 0 {
		text = count(loud, "problem") + "; see `peer why OBJ`\n" + lines.String()
	}
	if silenced > 0 {
		text += s.paint(sgrDim, count(silenced, "silenced problem")) + "\n"
	}
	return text
}

// wholeHeadline returns the headline of a finding. If that breaks off within its sentence, it adds the rest, which has the cause.
func wholeHeadline(f *apiv1.Finding) string {
	line := f.GetHeadline()
	rest, _, _ := strings.Cut(strings.TrimSpace(f.GetDetail()), "\n")
	if last := strings.LastIndex(rest, "; "); last >= 0 && strings.HasSuffix(rest, ":") { // it only announces a quote
		rest = rest[:last]
	}

	// The full sentence may begin with a pod where the headline names its app, so only the words around the break are compared.
	lastWord := line[strings.LastIndex(line, " ")+1:]
	nextWord, _, _ := strings.Cut(rest, " ")
	breaksOff := strings.HasSuffix(line, ":") || strings.HasSuffix(line, ",") || strings.Contains(f.GetRule(), lastWord+" "+nextWord)
	if rest == "" || !breaksOff {
		return line
	}
	return line + " " + rest
}

// hanging is like [labelled], after a margin. On a terminal, a long text continues on indented lines.
func (s Style) hanging(margin, label, text string) string {
	if s.Width <= 0 || text == "" {
		return labelled(margin+label, text)
	}
	return margin + strings.TrimPrefix(s.wrap(labelled(label, text), continuation), continuation)
}

// affectedBy names the other objects that suffer from a problem's cause.
func affectedBy(p *apiv1.Problem) string {
	names := []string{objectOf(p)}
	for _, effect := range p.GetEffects() {
		if !slices.Contains(names, objectOf(effect)) {
			names = append(names, objectOf(effect))
		}
	}

	names = names[1:]
	if len(names) > maxAffected {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxAffected], ", "), len(names)-maxAffected)
	}
	return strings.Join(names, ", ")
}

func objectOf(p *apiv1.Problem) string { return client.KeyOf(p.GetFinding().GetObject()).String() }

// notes holds the words that replace trouble that is silenced or intended, by object and by the ID of the cause. They are "" where
// there is also other trouble.
type notes map[string]string

func quietNotes(problems []*apiv1.Problem) notes {
	all := notes{}
	for _, group := range problems {
		for _, p := range append([]*apiv1.Problem{group}, group.GetEffects()...) {
			note := ""
			if p.GetIntended() {
				note = "intended: " + p.GetFinding().GetHeadline()
			} else if p.GetSilenced() {
				note = "silenced: " + p.GetFinding().GetCode()
			}

			for _, key := range []string{objectOf(p), p.GetFinding().GetCauseId()} {
				if _, known := all[key]; !known || note == "" {
					all[key] = note
				}
			}
		}
	}
	return all
}

// of returns the note for an object all of whose trouble is quiet, or "".
func (n notes) of(o *apiv1.ObjectState) (note string) {
	if object := o.GetObject(); object.GetVerdict() != "converged" {
		return n[cmp.Or(api.Fields(object.GetFields()).String("spec.parent.object"), client.KeyOf(object.GetKey()).String())]
	}

	for _, f := range o.GetFindings() {
		if !isTrouble(f.GetSeverity()) {
			continue
		}
		if n[f.GetCauseId()] == "" {
			return ""
		}
		note = cmp.Or(note, n[f.GetCauseId()])
	}
	return note
}
