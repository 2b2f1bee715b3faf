package observe

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/kinds"
)

// Decode turns the finding of a check, which has the words of `peer doctor`, into one with whole sentences.
func Decode(f *apiv1.Finding) finding.Finding {
	key := wire.KeyOf(f.GetObject())
	out := finding.Finding{
		Object: key, Code: f.GetCode(), Severity: finding.ParseSeverity(f.GetSeverity()), Machine: f.GetMachine(), Figures: f.GetFigures(),
		Since: timeOf(f.GetSinceMs()), Observed: timeOf(f.GetObservedMs()), Remedy: finding.Remedy{Command: f.GetCommand()},
	}
	out.DecodeFigures()

	out.Sentence = fmt.Sprintf("%s on %s: %s", f.GetWhat(), f.GetMachine(), f.GetRule())
	if f.GetWhat() == key.String() {
		out.Sentence = fmt.Sprintf("%s: %s", key, f.GetRule())
	}

	switch remedy := f.GetRemedy(); {
	case remedy == "":
	case kinds.Catalog().Table(key.Kind).IsMachine:
		out.Remedy.Text = fmt.Sprintf("On %s, %s", key.Name, remedy) // without a full stop, since it may end with a command
	case key.Name == "":
		out.Remedy.Text = fmt.Sprintf("On %s, %s.", f.GetMachine(), remedy)
	default:
		first, size := utf8.DecodeRuneInString(remedy)
		out.Remedy.Text = string(unicode.ToUpper(first)) + remedy[size:] + "."
	}
	return out
}

// Encode returns a finding in the form of the API.
func Encode(f finding.Finding) *apiv1.Finding {
	return &apiv1.Finding{
		What: f.Object.String(), Rule: f.Sentence, Remedy: f.Remedy.Text, Command: f.Remedy.Command, Fix: f.Remedy.Fix,
		Object: wire.KeyTo(f.Object),
		Code:   f.Code, Severity: f.Severity.String(), Machine: f.Machine, Figures: f.EncodeFigures(),
		SinceMs: millis(f.Since), ObservedMs: millis(f.Observed),
	}
}

// ForDoctor is like Encode, and writes the remedy as a clause, as the findings of checks have it.
func ForDoctor(f finding.Finding) *apiv1.Finding {
	out := Encode(f)
	if text := strings.TrimSuffix(out.Remedy, "."); text != "" {
		out.Remedy = strings.ToLower(text[:1]) + text[1:]
	}
	return out
}

// NewCheck returns a check that runs rules. Their sentences don't name the object. A finding without an object is about this machine,
// and one without a code is a [finding.MachineCheck].
func NewCheck(name string, every time.Duration, run func(context.Context) ([]finding.Finding, error)) Check {
	return Check{Name: name, Every: every, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		list, err := run(ctx)
		return Report(list), err
	}}
}

// Report returns the findings of rules in the form of [Check.Run].
func Report(list []finding.Finding) (report []*apiv1.Finding) {
	for _, f := range list {
		out := ForDoctor(f)
		out.What, out.Code = cmp.Or(f.Topic, f.Check, out.What), cmp.Or(f.Code, finding.MachineCheck)
		if f.Object.Kind == "" {
			out.Object = nil
		}
		report = append(report, out)
	}
	return report
}

func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
