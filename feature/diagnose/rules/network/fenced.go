package network

import (
	"fmt"
	"strings"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

// The refusals of a fence are intended, so they are causes: they explain a pod's failure, and are no harm in themselves.

var fencedConnection = rules.Rule[Attempt]{
	Kind: "Namespace", Code: "ConnectionFenced",
	Means: "The fence of a fork has refused a pod's connection in the last 2 minutes.",
	Judge: func(a Attempt) []finding.Finding {
		if a.Fenced == nil {
			return nil
		}

		c := a.Fenced
		f := finding.Finding{
			Object: c.From, Code: "ConnectionFenced", Severity: finding.Notice, Layer: finding.Cause, Explains: finding.Failing,
			Sentence: fmt.Sprintf("the fence of its fork refuses its connections to %s port %d of %s",
				strings.ToUpper(c.Protocol), c.Port, c.To),
			Remedy: allowExit(c.From.Namespace, c.Exit),
		}
		return []finding.Finding{f}
	},
}

var fencedLookup = rules.Rule[Lookups]{
	Kind: "Namespace", Code: "NameFenced",
	Means: "The fence of a fork has refused a pod's lookup of a name outside the cluster in the last 2 minutes.",
	Judge: func(l Lookups) []finding.Finding {
		if len(l.Fenced) == 0 {
			return nil
		}

		const most = 3
		f := finding.Finding{
			Object: l.Pod, Code: "NameFenced", Severity: finding.Notice, Layer: finding.Cause, Explains: finding.Failing,
			Sentence: "the fence of its fork refuses its lookups of " + finding.List(l.Fenced[:min(len(l.Fenced), most)]),
			Remedy:   allowExit(l.Pod.Namespace, "HOST:PORT"),
		}
		return []finding.Finding{f}
	},
}

func allowExit(fork, exit string) finding.Remedy {
	return finding.Advise("The pod has the passwords of the fork's source. If it should connect all the same, "+
		"run `peer fork SOURCE %s --allow %s`.", fork, exit)
}
