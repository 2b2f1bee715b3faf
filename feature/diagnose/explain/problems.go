package explain

import (
	"cmp"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

// problemID returns the ID that a finding has among the problems.
func (e *Explainer) problemID(f finding.Finding) string {
	return finding.ProblemID(e.ownerOf(f.Object), cmp.Or(f.Continues, f.Code), f.Check)
}

// unreadyFor is how long an object may wait for its readiness probe before that is a problem.
const unreadyFor = 2 * time.Minute

// Problems returns the problems of some objects, the worst first. The list should hold all objects.
func Problems(e *Explainer, all []engine.Seen) []finding.Problem {
	e.Know(all)

	count := 0
	for _, s := range all {
		e.Prepare(s)
		count += len(e.prepared[s.Object.Key].list)
	}

	list := make([]finding.Problem, 0, count)
	waiting := map[string][]api.Key{} // by silent machine
	for _, s := range all {
		own := e.prepared[s.Object.Key]
		if own.awaited != "" {
			waiting[own.awaited] = append(waiting[own.awaited], s.Object.Key)
		}
		for _, p := range own.list {
			p.Affected = slices.Clone(p.Affected) // fold changes it
			list = append(list, p)
		}
	}

	for i, p := range list {
		if p.Code == api.MachineSilent && p.Object == machineKey(p.Object.Name) {
			list[i].Affected = waiting[p.Object.Name]
			machine, _ := e.See(p.Object)
			list[i].Intended = machine.Eval.Goal == api.TargetDrained && len(list[i].Affected) == 0
		}
		if list[i].Intended {
			list[i].Severity = finding.Notice
		}
	}
	blameMajority(e, list)
	return fold(list)
}

// objectProblems holds the problems of one object, before they are merged with those of others.
type objectProblems struct {
	list []finding.Problem
	// awaited is the silent machine that the object waits for, or "".
	awaited string
}

// Prepare does the work of [Problems] for one object in advance, so that the core can take turns between the objects.
func (e *Explainer) Prepare(s engine.Seen) {
	key := s.Object.Key
	if _, done := e.prepared[key]; done || OwnerOf(s) != key || e.hidden(key) || Expelled(e.core, key) {
		return
	}

	var own objectProblems
	chain, release := e.borrowChain(s)
	defer release()
	if machine := awaitedMachine(chain); machine != "" && key != machineKey(machine) {
		own = objectProblems{list: besideSilence(e, s), awaited: machine}
	} else if p, ok := heldUp(e, s, chain); ok {
		own.list = []finding.Problem{p}
	}
	if s.Eval.Silent == "" { // otherwise the cause includes the reason, and the rest is outdated
		own.list = append(own.list, ownFindings(e, s)...)
	}
	e.prepared[key] = own
}

// blameMajority turns the problems of the objects that wait for a majority into that of this machine, if it reaches none.
// They keep their severity, so the machine's problem is as bad as the worst of them.
func blameMajority(e *Explainer, list []finding.Problem) {
	for _, cause := range e.NoQuorum() {
		for i, p := range list {
			if p.Code == api.NoMajority && p.Object != cause.Object {
				list[i] = finding.Problem{Finding: e.rooted(cause), Affected: []api.Key{p.Object}}
				list[i].Severity = p.Severity
			}
		}
	}
}

// OwnerOf returns the workload that has made a pod. For any other object, it returns the object's own key.
func OwnerOf(s engine.Seen) api.Key {
	if table := s.Kind.Table; table.HasContainers && table.OnMachine {
		if parent, err := kinds.Catalog().KeyFromString(s.Object.Fields.String(engine.FieldParent)); err == nil {
			return parent
		}
	}
	return s.Object.Key
}

// ownerOf is like [OwnerOf], for an object that need not exist.
func (e *Explainer) ownerOf(key api.Key) api.Key {
	if s, ok := e.See(key); ok {
		return OwnerOf(s)
	}
	return key
}

// awaitedMachine returns the silent machine at the end of a chain, or "".
func awaitedMachine(chain []Link) string {
	if len(chain) == 0 {
		return ""
	}

	last := chain[len(chain)-1]
	if last.Code == api.MachineSilent {
		return cmp.Or(last.Of.Eval.Silent, last.Machine)
	}
	return last.Of.Eval.Silent
}

// heldUp returns the cause that holds up an object. It returns false if the object only needs more time.
func heldUp(e *Explainer, s engine.Seen, chain []Link) (finding.Problem, bool) {
	if len(chain) == 0 {
		return finding.Problem{}, false
	}

	last := chain[len(chain)-1]
	switch {
	case last.Of.Eval.Silent != "":
	case last.State == lifecycle.StateBlocked, last.State == lifecycle.StateRetrying, last.Result.Failures > 0:
	case last.Step == api.TargetReady && !last.Since.IsZero() && e.scene.Now.Sub(last.Since) > unreadyFor:
	default:
		return finding.Problem{}, false
	}

	p := finding.Problem{Finding: e.causeOf(s, chain)}
	p.Object, p.Code, p.Severity = s.Object.Key, e.codeOf(last), cmp.Or(p.Severity, finding.Critical)
	p.Observed = time.Time{} // an observation may word the cause, but the steps show the problem
	if last.Of.Eval.Silent != "" {
		p.Since = last.Of.Eval.SilentSince
	}

	working, others := podsOf(e, s)
	p.Affected = others
	serves := s.Kind.Explainer.Serves
	if working > 0 || (serves != nil && s.Eval.Silent == "" && serves(subject(s))) {
		p.Severity = finding.Warning
	}
	if p.Code == api.ReadinessFailed && isStarting(e, last.Of.Object) {
		p.Severity = finding.Notice
	}
	return p, true
}

// isStarting reports whether a pod's containers have started lately, and have neither failed nor lost their readiness.
func isStarting(e *Explainer, pod *lifecycle.Object) bool {
	started := pod.Results["container"].Finished
	failure, _ := e.scene.LastFailure(pod.Key, "container")
	wasReady := slices.ContainsFunc(e.scene.Relapses(pod.Key, api.TargetReady), func(r lifecycle.Relapse) bool {
		return !r.Done.Before(started)
	})
	return e.scene.Now.Sub(started) < unreadyFor && failure == "" && !wasReady
}

// besideSilence returns the cause that holds up a workload's pods on the machines that are not silent, if there is one.
func besideSilence(e *Explainer, s engine.Seen) []finding.Problem {
	_, others := podsOf(e, s)
	for _, key := range others {
		pod, _ := e.See(key)
		if chain := e.chainOf(pod); awaitedMachine(chain) == "" {
			if p, ok := heldUp(e, s, chain); ok {
				return []finding.Problem{p}
			}
		}
	}
	return nil
}

// podsOf returns how many of a workload's pods work, and the others. It returns none unless the workload needs one to work at all.
func podsOf(e *Explainer, s engine.Seen) (working int, others []api.Key) {
	for _, group := range e.supports(s) {
		for _, key := range group.Keys {
			pod, ok := e.See(key)
			switch {
			case !ok || !group.Vital || OwnerOf(pod) != s.Object.Key:
			case subject(pod).Works():
				working++
			default:
				others = append(others, key)
			}
		}
	}
	return working, others
}

// ownFindings returns the findings about an object and its pods, without those that it inherits from others.
func ownFindings(e *Explainer, s engine.Seen) (list []finding.Problem) {
	key := s.Object.Key
	for _, f := range e.Findings(key) {
		p := finding.Problem{Finding: f}
		if f.Continues != "" {
			p.Code, p.Since = f.Continues, time.Time{} // the finding has the time of the last error
		}
		if e.ownerOf(f.Object) != key {
			continue
		}
		if f.Object != key {
			p.Object, p.Affected = key, []api.Key{f.Object}
		}
		list = append(list, p)
	}
	return list
}

// fold merges the problems with the same ID into the worst of them, and sorts the result. It overwrites the list.
func fold(list []finding.Problem) (folded []finding.Problem) {
	slices.SortStableFunc(list, func(a, b finding.Problem) int {
		return cmp.Or(cmp.Compare(b.Severity, a.Severity), a.Object.Compare(b.Object))
	})

	index := make(map[string]int, len(list))
	folded = list[:0]
	for _, p := range list {
		i, known := index[p.ID()]
		if !known {
			p.Witnesses = []string{witnessOf(p)}
			index[p.ID()], folded = len(folded), append(folded, p)
			continue
		}

		first := &folded[i]
		hasOtherCause := p.Root.ID != first.Root.ID && (p.Symptom != 0 || p.Root.ID != p.ID())
		if p.Severity >= finding.Warning && hasOtherCause { // no single cause may stand for it
			first.Root.ID = p.ID()
		}
		first.Affected = append(first.Affected, p.Affected...)
		if !slices.Contains(first.Witnesses, witnessOf(p)) {
			first.Witnesses = append(first.Witnesses, witnessOf(p))
		}
		if !p.Since.IsZero() && (first.Since.IsZero() || p.Since.Before(first.Since)) {
			first.Since = p.Since
		}
	}

	for i := range folded {
		slices.SortFunc(folded[i].Affected, api.Key.Compare)
		folded[i].Affected = slices.Compact(folded[i].Affected)
	}
	return folded
}

func witnessOf(p finding.Problem) string {
	if p.Observed.IsZero() && !p.IsReported() {
		return ""
	}
	return p.Machine
}
