package job

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// The status of an executor that was cut off can overwrite that of the others, and a run's pods may be gone by then. So each executor
// also lists its successes in a result of its own, which no other machine writes.

// keptSuccesses is the length of an executor's list.
const keptSuccesses = 10

// successes has the names of the latest successful runs, oldest first, by the executor that has judged them.
type successes map[string][]string

func successesOf(o *lifecycle.Object) successes {
	all := successes{}
	for step, r := range o.Results { // the order has no effect
		if step != stepRuns {
			maps.Copy(all, codec.Decode[status](r.Outputs).Succeeded)
		}
	}
	return all
}

func (all successes) has(run string) bool {
	for _, names := range all { // the order has no effect
		if slices.Contains(names, run) {
			return true
		}
	}
	return false
}

// overrules reports whether a run has succeeded, although its record says otherwise.
func (all successes) overrules(r run) bool { return r.state != Succeeded && all.has(r.name) }

// keepSuccesses closes the runs that some executor has seen succeed.
func keepSuccesses(s state, runs []run, c *clock) []run {
	runs = slices.Clone(runs)
	for i, r := range runs {
		if s.Succeeded.overrules(r) {
			n := s.Spec.Completions()
			runs[i] = run{name: r.name, number: r.number, state: Succeeded, message: describeProgress(n, n), started: cmp.Or(r.started, c.now)}
		}
	}
	return runs
}

// listSuccesses returns this executor's list after a decision.
func listSuccesses(s state, runs []run) successes {
	names := slices.Clone(s.Succeeded[s.Executor])
	for _, r := range runs {
		if r.state == Succeeded && !s.Succeeded.has(r.name) {
			names = append(names, r.name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return successes{s.Executor: names[max(len(names)-keptSuccesses, 0):]}
}
