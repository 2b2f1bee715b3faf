package explain

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
)

// This file tells the problems that people have caused on purpose from faults. They are only notices, so that they send no alert.

// intended reports whether a problem only follows from a stop, from scaling to 0, or from switching off a drained machine.
func intended(e *Explainer, p Problem) bool {
	if s, ok := e.see(p.Object); ok && s.Kind.Table.IsMachine && p.Code == api.MachineSilent {
		return s.Eval.Goal == api.TargetDrained && len(p.Affected) == 0
	}
	return followsFromIntent(e, p.Finding, maxDepth)
}

func followsFromIntent(e *Explainer, f finding.Finding, depth int) bool {
	return f.Intended || (f.Because.Name != "" && depth > 0 && isOffOnPurpose(e, f.Because, depth-1))
}

// isOffOnPurpose reports whether an object was stopped, or has no other fault than intended ones.
func isOffOnPurpose(e *Explainer, key api.Key, depth int) bool {
	s, ok := e.see(key)
	if !ok || s.Object.Deleted || e.hidden(key) {
		return false
	}
	if s.Kind.Down(s.Eval.Goal) {
		return true
	}
	if chain := e.chainOf(s); len(chain) > 0 {
		return waitsForIntent(e, chain, depth)
	}

	faults := slices.DeleteFunc(slices.Clone(e.Findings(key)), func(f finding.Finding) bool { return f.Severity < finding.Warning })
	return len(faults) > 0 && !slices.ContainsFunc(faults, func(f finding.Finding) bool { return !followsFromIntent(e, f, depth) })
}

// waitsForIntent reports whether a chain ends with an intended wait, such as for an object that is off on purpose.
func waitsForIntent(e *Explainer, chain []Link, depth int) bool {
	last := chain[len(chain)-1]
	if e.cause(last.Of, last.StepState).Intended {
		return true
	}

	required, err := nextOf(last.Of, last.Link)
	return err == nil && last.Code == api.ObjectNotUp && depth > 0 && isOffOnPurpose(e, required, depth-1)
}
