package observe

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle/finding"
)

// ForDoctor returns the findings of rules in the words of `peer doctor`: each has a topic and a code, and its remedy is a clause.
func ForDoctor(list []finding.Finding) (out []finding.Finding) {
	for _, f := range list {
		f.Topic, f.Code = cmp.Or(f.Topic, f.Check, f.Object.String()), cmp.Or(f.Code, finding.MachineCheck)
		f.Figures = f.EncodeFigures() // as at the machines that receive it
		if text := strings.TrimSuffix(f.Remedy.Text, "."); text != "" {
			f.Remedy.Text = strings.ToLower(text[:1]) + text[1:]
		}
		out = append(out, f)
	}
	return out
}

// InSentences turns a finding in the words of `peer doctor` into one with whole sentences, for an explainer.
func InSentences(f finding.Finding) finding.Finding {
	key := f.Object
	out := finding.Finding{
		Object: key, Code: f.Code, Severity: f.Severity, Layer: f.Layer, Symptom: f.Symptom, Explains: f.Explains, Effect: f.Effect,
		Machine: f.Machine, Since: f.Since, Observed: f.Observed, Details: f.Details, Figures: f.Figures,
		Sentence: fmt.Sprintf("%s on %s: %s", f.Topic, f.Machine, f.Sentence), Remedy: finding.Remedy{Command: f.Remedy.Command},
	}
	if f.Topic == key.String() {
		out.Sentence = fmt.Sprintf("%s: %s", key, f.Sentence)
	}

	switch remedy := f.Remedy.Text; {
	case remedy == "":
	case kinds.Catalog().Table(key.Kind).IsMachine:
		out.Remedy.Text = fmt.Sprintf("On %s, %s", key.Name, remedy) // without a full stop, since it may end with a command
	case key.Name == "":
		out.Remedy.Text = fmt.Sprintf("On %s, %s.", f.Machine, remedy)
	default:
		first, size := utf8.DecodeRuneInString(remedy)
		out.Remedy.Text = string(unicode.ToUpper(first)) + remedy[size:] + "."
	}
	return out
}
