package container

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var lastOutput = rules.Rule[Ended]{
	Kind: "Pod", Code: pod.LastOutput,
	Judge: func(c Ended) []finding.Finding {
		f := finding.Finding{Layer: finding.Evidence, Details: finding.Details{Quote: c.Error}}
		switch {
		case c.Failed && len(c.Lines) > 0:
			lines := c.Lines
			if c.Error != "" && !slices.Contains(lines, c.Error) {
				lines = append([]string{c.Error, "..."}, lines...)
			}
			f.Quote = cmp.Or(c.Error, lines[len(lines)-1])
			f.Sentence = "has failed" + pod.LastLines + "\n" + strings.Join(lines, "\n")
		case !c.Failed && c.Error != "":
			f.Sentence = fmt.Sprintf("exited with 0, but wrote an error: %q", c.Error)
		default:
			return nil
		}
		return c.Report(f)
	},
}

// Ended describes a container that has failed and is not restarted, or that has completed a job's work.
type Ended struct {
	Ref
	Failed bool
	// Lines has its last lines, and Error the last one that looks like an error, which may be an earlier one. All are masked.
	Lines []string
	Error string
}
