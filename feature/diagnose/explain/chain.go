package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

// Link is one link of the chain from a goal to its cause, with its object.
type Link struct {
	lifecycle.Link
	Of engine.Seen
}

// maxDepth bounds the number of objects in a chain.
const maxDepth = 8

// chainOf returns the causal chain of an object. Where a step waits for another object, the chain continues
// there, so that it ends with a cause that a person can act on.
func (e *Explainer) chainOf(seen engine.Seen) []Link { return e.chainInto(nil, seen) }

// borrowChain is like chainOf, for a chain that is not needed after the call of release. Links are large, so their memory is reused.
func (e *Explainer) borrowChain(seen engine.Seen) (chain []Link, release func()) {
	chain, e.spareChain = e.chainInto(e.spareChain[:0], seen), nil
	return chain, func() { e.spareChain = chain }
}

// chainInto implements chainOf, with the memory of an empty chain.
func (e *Explainer) chainInto(chain []Link, seen engine.Seen) []Link {
	for range maxDepth {
		links := seen.Kind.Graph.Explain(&seen.Eval)
		if len(links) == 0 {
			return chain
		}
		chain = slices.Grow(chain, len(links))
		for i, l := range links {
			if i == 0 && len(chain) > 0 {
				l.Why = relation(chain[len(chain)-1])
			}
			chain = append(chain, Link{l, seen})
		}
		child, err := nextOf(seen, links[len(links)-1])
		if err != nil || child == seen.Object.Key || kinds.Catalog().Table(child.Kind).IsMachine {
			return chain
		}
		next, ok := e.See(child)
		if !ok || e.hidden(child) {
			return chain
		}
		seen = next
	}
	return chain
}

// nextOf returns the object that the last link of a chain waits for: a child or a required object.
func nextOf(seen engine.Seen, last lifecycle.Link) (api.Key, error) {
	if last.Code == api.ObjectNotUp {
		return kinds.Catalog().KeyFromString(seen.WaitsFor())
	}
	return kinds.Catalog().KeyFromString(last.For)
}

func relation(to Link) string {
	if to.Code == api.ObjectNotUp {
		return "requires"
	}
	if awaitsStop(to.Of, to.StepState) {
		return "after"
	}
	return "child"
}

// awaitsStop reports whether a step is the stop of a pod that waits for the end of the pod in its For.
func awaitsStop(of engine.Seen, st lifecycle.StepState) bool {
	return of.Kind.Table.HasContainers && st.State == lifecycle.StateUndoing && st.Step == "container" && strings.HasPrefix(st.For, "pod/")
}

func stopsAfter(of engine.Seen, st lifecycle.StepState) string {
	return fmt.Sprintf("%s stops after %s", of.Object.Key, st.For)
}

// causeOf says what blocks an object, and how to fix it. If another object is the cause, it includes that object's sentence.
func (e *Explainer) causeOf(seen engine.Seen, chain []Link) finding.Finding {
	key, last := seen.Object.Key, chain[len(chain)-1]
	f, _ := e.continued(e.cause(last))
	f = e.traced(f)

	if OwnerOf(last.Of) != OwnerOf(seen) {
		f.Root.Effect = key.String() + " waits for it"
	}
	if effect := seen.Kind.Explainer.Effect; effect != nil && e.codeOf(last) != finding.HeldUp {
		f = effect(e.scene, subject(seen), f)
	}
	if last.Of.Object.Key == key {
		return f
	}

	own := ""
	for _, l := range chain {
		if l.Of.Object.Key == key && l.Message != "" {
			own = ": " + l.Message
		}
	}
	clauses := []string{key.String() + own}
	for i, l := range chain[:len(chain)-1] {
		if !awaitsStop(l.Of, l.StepState) {
			continue
		}
		if i == 0 { // the clause names the object
			clauses = nil
		}
		clauses = append(clauses, stopsAfter(l.Of, l.StepState))
	}
	f.Sentence = strings.Join(append(clauses, f.Sentence), "; ")
	return f
}

// continued adds to a finding the explanation of the object that is at fault. It returns false if the finding says nothing without one.
func (e *Explainer) continued(f finding.Finding) (finding.Finding, bool) {
	standsAlone := f.Sentence != "" && !f.Suspects
	if f.Because.Name == "" || e.hidden(f.Because) {
		return f, standsAlone
	}

	next, ok := e.fault(f.Because)
	if !ok {
		if _, exists := e.See(f.Because); !exists {
			f.Root.ID = finding.ProblemID(f.Because, "", "")
		}
		if hint := e.namesake(f.Because); hint != "" {
			f.Sentence, f.Root.Text = f.Sentence+"; "+hint, f.Root.Text+"; "+hint
		}
		return f, standsAlone
	}

	own, _ := finding.FirstClause(f.Root.Text)
	f.Root, f.Intended = next.Root, f.Intended || next.Intended
	f.Root.Effect = cmp.Or(f.Effect, own)
	f.Sentence = strings.TrimPrefix(f.Sentence+"; "+next.Sentence, "; ")

	serverFails := next.ServerDown || next.Severity == finding.Critical || next.Explains&^finding.Slow != 0
	f.ServerDown = (f.ServerDown || (f.Suspects && serverFails)) && !next.IsReported()
	isUnneeded := next.Intended && f.Layer != finding.Harm // a person has stopped it, and the pod no longer asks for it
	if f.Suspects && (!f.ServerDown || isUnneeded) {
		f.Explains = 0
	}
	if next.Remedy.Text != "" || next.Code != "" {
		f.Remedy = next.Remedy
	}
	if f.Since.IsZero() {
		f.Since = next.Since
	}
	return f, true
}

// fault returns why an object does not do its work, or false if nothing is known against it.
func (e *Explainer) fault(key api.Key) (finding.Finding, bool) {
	if f, known := e.faults[key]; known || e.pending[key] || len(e.pending) == maxDepth {
		return f, known
	}
	e.pending[key] = true
	defer delete(e.pending, key)

	f, found := e.findFault(key)
	if found {
		e.faults[key] = f
	}
	return f, found
}

func (e *Explainer) findFault(key api.Key) (finding.Finding, bool) {
	s, exists := e.See(key)
	if !exists || s.Object.Deleted {
		f, known := e.deleted(key)
		return e.rooted(f), known
	}

	isOff := s.Kind.Down(s.Eval.Goal)
	chain, release := e.borrowChain(s)
	defer release()
	if len(chain) > 0 {
		f := e.causeOf(s, chain)
		f.Intended = f.Intended || isOff
		return f, true
	}
	if isOff {
		f := e.reached(s)
		f.Object, f.Intended = key, true
		return e.rooted(f), true
	}

	list := e.Findings(key)
	i := slices.IndexFunc(list, func(f finding.Finding) bool { return f.Severity >= finding.Warning && !f.Intended })
	if i < 0 {
		i = slices.IndexFunc(list, func(f finding.Finding) bool { return f.Intended })
	}
	if i < 0 {
		return finding.Finding{}, false
	}
	return list[i], true
}

// namesake names a config or secret that may have been meant instead of a missing one: one with a similar name in the same
// namespace, or with the same name in another. It returns "" if there is none. For other kinds, the step's message has such a hint.
func (e *Explainer) namesake(missing api.Key) string {
	if _, exists := e.See(missing); exists || !e.core.Catalog().Table(missing.Kind).HoldsValues {
		return ""
	}

	var names []string
	for _, o := range e.in(missing.Kind, missing.Namespace) {
		names = append(names, o.Key.Name)
	}
	if name := api.Nearest(missing.Name, names); name != "" {
		return fmt.Sprintf("the nearest name that exists is %s", name)
	}

	for _, o := range e.core.Objects(missing.Kind) {
		if o.Key.Name == missing.Name && !o.Deleted {
			return fmt.Sprintf("%s is in another namespace", o.Key)
		}
	}
	return ""
}
