package explain

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

// traced returns a harm with the deepest finding that explains its symptom, and the remedy for that. If there is none, it adds a quote
// of the programs that do the failing work. Code, severity and witness stay.
func (e *Explainer) traced(harm finding.Finding) finding.Finding {
	if harm.Symptom == 0 {
		return harm
	}

	workers := e.walk(e.narrowed(e.workers, harm), harm.Object)
	cause, found := e.deepestCause(harm, harm.Symptom, workers)
	if harm.Symptom == finding.Slow && !isCertain(cause) { // only slowness passes from a server that has no harm itself
		cause, found = e.deepestCause(harm, finding.Slow, e.walk(e.narrowed(e.dependencies, harm), harm.Object))
	}

	if !found {
		harm.Root.Text += e.quoteFor(harm, workers)
		return harm
	}

	own := harm.Root.Text
	harm.Sentence += "; the likely cause: " + cause.Sentence
	harm.Root = finding.Root{ID: cause.Root.ID, Text: cause.Root.Text + "\n" + own, Effect: harm.Effect, Likely: true}
	harm.Remedy = cmp.Or(cause.Remedy, harm.Remedy)
	if !isCertain(cause) {
		harm.Root.Text += e.quoteFor(harm, workers)
	}
	return harm
}

// narrowed leaves out the edges to the backends and pods that have no part in a harm.
func (e *Explainer) narrowed(next edges, harm finding.Finding) edges {
	pod, _ := e.scene.Parse(harm.Pod)
	return func(s engine.Seen) []api.Key {
		keys := next(s)
		switch {
		case slices.Contains(keys, pod):
			return []api.Key{pod}
		case s.Object.Key == harm.Object && len(harm.Backends) > 0:
			return slices.DeleteFunc(keys, func(key api.Key) bool { return !slices.Contains(harm.Backends, key.Name) })
		}
		return keys
	}
}

// isCertain reports whether a cause is a fault in itself. Any other may be present without doing harm.
func isCertain(cause finding.Finding) bool {
	return cause.Severity >= finding.Warning || cause.ServerDown
}

// deepestCause searches some objects and their machines for a finding that explains a symptom. A certain one wins, and otherwise that
// of the last object. Reports that only members make of a shared object are no cause.
func (e *Explainer) deepestCause(harm finding.Finding, symptom finding.Symptoms, nodes []engine.Seen) (best finding.Finding, found bool) {
	machines := e.machinesOf(nodes)
	path := slices.Concat([]string{harm.Machine}, machines, harm.Unreached)
	if symptom&finding.Unreachable != 0 {
		machines = path
	}

	consider := func(f finding.Finding, isDeeper bool) {
		fits := f.Explains&symptom != 0 && f.Layer <= finding.Cause && f.Root.ID != harm.Root.ID && !f.IsReported()
		if fits && (!found || (isCertain(f) && !isCertain(best)) || (isDeeper && isCertain(f) == isCertain(best))) {
			best, found = f, true
		}
	}

	for _, s := range nodes {
		for _, f := range e.own(s) {
			isElsewhere := f.Pod != "" && harm.Pod != "" && f.Pod != harm.Pod
			if f.Explains&symptom == 0 || isElsewhere {
				continue
			}
			if whole, ok := e.continued(f); ok {
				consider(whole, e.ownerOf(f.Object) != e.ownerOf(best.Object))
			}
		}
	}
	for _, machine := range machines {
		for _, f := range e.observed[machineKey(machine)] {
			if f.OtherEnd == "" || (slices.Contains(path, f.OtherEnd) && slices.Contains(path, f.Machine)) {
				consider(e.rooted(f), false) // a machine has many pods, so its state says less than a pod's own
			}
		}
	}
	return best, found
}

// quoteFor returns the first quote of a program that was read during a harm, on a new line, or "".
func (e *Explainer) quoteFor(harm finding.Finding, nodes []engine.Seen) string {
	for _, s := range nodes {
		for _, f := range e.own(s) {
			isCurrent := e.scene.Fresh(f) || (!harm.Since.IsZero() && f.Observed.After(harm.Since))
			if f.Layer != finding.Evidence || f.Quote == "" || !isCurrent {
				continue
			}
			if strings.Contains(harm.Root.Text, f.Quote) { // as among the last lines of a crash
				return ""
			}
			return "\n" + f.Sentence
		}
	}
	return ""
}
