package observe

import (
	"time"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle/finding"
)

// decode is the inverse of [Report], for one finding.
func decode(f *apiv1.Finding) finding.Finding {
	out := finding.Finding{
		Object: rpc.KeyOf(f.GetObject()), Code: f.GetCode(), Severity: finding.ParseSeverity(f.GetSeverity()), Machine: f.GetMachine(),
		Since: timeOf(f.GetSinceMs()), Observed: timeOf(f.GetObservedMs()), Topic: f.GetWhat(), Sentence: f.GetRule(),
		Remedy: finding.Remedy{Text: f.GetRemedy(), Command: f.GetCommand(), Fix: f.GetFix()}, Figures: f.GetFigures(),
	}
	out.DecodeFigures()
	return out
}

// Encode returns a finding in the form of the API.
func Encode(f finding.Finding) *apiv1.Finding {
	return &apiv1.Finding{
		What: f.Object.String(), Rule: f.Sentence, Remedy: f.Remedy.Text, Command: f.Remedy.Command, Fix: f.Remedy.Fix,
		Object: rpc.KeyTo(f.Object),
		Code:   f.Code, Severity: f.Severity.String(), Machine: f.Machine, Figures: f.EncodeFigures(),
		SinceMs: millis(f.Since), ObservedMs: millis(f.Observed),
	}
}

// Report is like Encode, for findings in the words of `peer doctor`.
func Report(list []finding.Finding) (report []*apiv1.Finding) {
	for _, f := range list {
		out := Encode(f)
		out.What = f.Topic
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
