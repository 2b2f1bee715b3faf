package deadlines

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

// historyLimited gives a fact, so that an app shows it for each of its volumes.
var historyLimited = rules.Rule[History]{
	Kind: "Volume", Code: "HistoryLimited",
	Means: "The volume gets no timed snapshots, or fewer than one a minute, although spec.history asks for them.",
	Judge: func(h History) []finding.Finding {
		f := finding.Finding{Object: h.Volume, Layer: finding.Fact}
		convert := "peer volume convert " + h.Volume.String()
		switch {
		case h.Obstacle != "":
			f.Sentence = "it has no history, since " + h.Obstacle
			f.Remedy = finding.Run("Once that is fixed, it gets one with %s.", convert)
		case h.IsPlain:
			f.Sentence = "it has no history, since its data is in a plain directory"
			f.Remedy = finding.Run("It gets one with %s, which restarts its pods.", convert)
		case h.Failure != "":
			f.Sentence = "its history gets no new snapshots: " + h.Failure
		case h.Rest > 0:
			const format = "its history gets a snapshot only every %s, since one takes %s, and pauses its pods for %s"
			f.Sentence = fmt.Sprintf(format, api.FormatDuration(h.Rest.Round(time.Minute)), h.Work.Round(100*time.Millisecond),
				h.Pause.Round(10*time.Millisecond))
			const advice = "If it has many files that rarely change, give those a volume of their own; see %s."
			f.Remedy = finding.Run(advice, "peer explain volume.spec.history")
		default:
			return nil
		}
		return []finding.Finding{f}
	},
}
