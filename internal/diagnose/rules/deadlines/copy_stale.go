package deadlines

import (
	"time"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/rules"
)

// copyStale gives a fact, since only the volume's kind knows whether a failing step already reports the problem.
var copyStale = rules.Rule[Copy]{
	Kind: "Volume", Code: "CopyStale",
	Means: "The last complete update of a copy began more than twice spec.every and 30 seconds ago. An update without changes counts.",
	Judge: func(c Copy) []finding.Finding {
		if c.Now.Sub(c.Current) <= 2*c.Every+30*time.Second {
			return nil
		}
		return []finding.Finding{{
			Object: c.Volume, Layer: finding.Fact, Since: c.Current, Details: finding.Details{To: c.Machine},
			Sentence: "its copy on " + c.Machine + " is behind",
			Remedy:   finding.Run("See the transfer with %s. If the link or the disks can't keep up, raise every.", "peer volume ls"),
		}}
	},
}
