package explain

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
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
func (e *Explainer) chainOf(seen engine.Seen) (chain []Link) {
	for range maxDepth {
		links := seen.Kind.Graph.Explain(&seen.Eval)
		if len(links) == 0 {
			return chain
		}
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
		next, ok := e.see(child)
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
	return "child"
}

// causeOf says in one sentence what blocks an object, and how to fix it. If another object is the cause, it
// includes that object's sentence. depth bounds the further objects that it follows.
func (e *Explainer) causeOf(seen engine.Seen, chain []Link, depth int) finding.Finding {
	last := chain[len(chain)-1]
	f, _ := e.continued(e.cause(last.Of, last.StepState), depth)
	if last.Of.Object.Key == seen.Object.Key {
		return f
	}

	own := ""
	for _, l := range chain {
		if l.Of.Object.Key == seen.Object.Key && l.Message != "" {
			own = ": " + l.Message
		}
	}
	f.Sentence = fmt.Sprintf("%s%s; %s", seen.Object.Key, own, f.Sentence)
	return f
}

// continued adds to a finding the explanation of the object that is at fault. It also returns that explanation's sentence, or "".
func (e *Explainer) continued(f finding.Finding, depth int) (finding.Finding, string) {
	if f.Because.Name == "" || depth == 0 || e.hidden(f.Because) {
		return f, ""
	}
	next, ok := e.fault(f.Because, depth-1)
	if !ok {
		if hint := e.namesake(f.Because); hint != "" && f.Sentence != "" {
			f.Sentence += "; " + hint
		}
		return f, ""
	}

	if f.Sentence != "" {
		f.Sentence += "; "
	}
	f.Sentence += next.Sentence
	f.ServerDown = (f.ServerDown || f.Suspects && next.ServerDown) && !next.IsReported()
	if next.Remedy.Text != "" || next.Code != "" {
		f.Remedy = next.Remedy
	}
	if f.Since.IsZero() {
		f.Since = next.Since
	}
	return f, next.Sentence
}

// fault returns why an object does not do its work, or false if nothing is known against it.
func (e *Explainer) fault(key api.Key, depth int) (finding.Finding, bool) {
	f, known := e.faults[key]
	if !known {
		if found, ok := e.findFault(key, depth); ok {
			f = &found
		}
		if f != nil || !e.pending[key] { // in a cycle, its findings are not known yet
			e.faults[key] = f
		}
	}
	if f == nil {
		return finding.Finding{}, false
	}
	return *f, true
}

func (e *Explainer) findFault(key api.Key, depth int) (finding.Finding, bool) {
	s, exists := e.see(key)
	if !exists || s.Object.Deleted {
		return e.deleted(key)
	}
	if chain := e.chainOf(s); len(chain) > 0 {
		return e.causeOf(s, chain, depth), true
	}
	if s.Kind.Down(s.Eval.Goal) {
		return e.reached(s), true
	}
	if list := e.Findings(key); finding.Worst(list) >= finding.Warning {
		return list[0], true
	}
	return finding.Finding{}, false
}

// namesake names a config or secret that may have been meant instead of a missing one: one with a similar name in the same
// namespace, or with the same name in another. It returns "" if there is none. For other kinds, the step's message has such a hint.
func (e *Explainer) namesake(missing api.Key) string {
	if _, exists := e.see(missing); exists || !e.core.Catalog().Table(missing.Kind).HoldsValues {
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
