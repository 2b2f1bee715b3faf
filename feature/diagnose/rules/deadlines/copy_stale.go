package deadlines

import (
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

// copyStale gives a fact, since only the volume's kind knows whether the volume has a worse problem.
var copyStale = rules.Rule[Copy]{
	Kind: "Volume", Code: "CopyStale",
	Means: "The last complete update of a copy began more than twice spec.every and 30 seconds ago. An update without changes counts. " +
		"A first or replacement copy may take an hour, and a second for each MiB.",
	Judge: func(c Copy) []finding.Finding {
		age, limit := c.Now.Sub(c.Current), 2*c.Every+30*time.Second
		if c.First {
			age = min(age, c.Now.Sub(c.Placed)) // the machine may have had a copy long ago
			limit = time.Hour + time.Duration(c.Bytes>>20)*time.Second
		}
		if age <= limit {
			return nil
		}
		return []finding.Finding{{
			Object: c.Volume, Layer: finding.Fact, Since: c.Current, Details: finding.Details{To: c.Machine},
			Sentence: "its copy on " + c.Machine + " is behind",
			Remedy:   finding.Run("See the transfer with %s. If the link or the disks can't keep up, raise every.", "peer volume ls"),
		}}
	},
}
