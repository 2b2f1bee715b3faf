package explain

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

// Answer is the answer of `peer why`.
type Answer struct {
	Verdict lifecycle.State
	// Cause says what holds the object up, or else which goal it has reached.
	Cause finding.Finding
	// Chain leads from the object's goal to the cause.
	Chain []Link
	// Findings lists the other problems, the worst first, and then the remarks about the object's dependencies.
	Findings []finding.Finding
	// Description summarizes the object, if its steps are done. It may be "".
	Description string
	// LastEdit describes a person's latest edit in the last day, of the object or of a dependency. It may be "".
	LastEdit string
}

// Why explains an object. It returns false if that does not exist.
func (e *Explainer) Why(key api.Key) (Answer, bool) {
	s, ok := e.See(key)
	if !ok {
		return Answer{}, false
	}

	e.scene.Asked = true
	nodes := e.graphOf(key)
	harms := e.Findings(key)
	a := Answer{
		Verdict: s.Eval.Verdict, Chain: e.chainOf(s), LastEdit: lastEdit(e.scene, nodes),
		Findings: finding.Rank(slices.Concat(harms, e.remarks(nodes, harms))),
	}

	blocks := slices.IndexFunc(harms, func(f finding.Finding) bool { return f.Blocks && f.Object == key })
	switch {
	case e.unsaved != nil && (len(a.Chain) > 0 || key == machineKey(e.scene.Self)):
		code := api.CodeOf(e.unsaved)
		a.Verdict, a.Chain = lifecycle.Blocked, nil
		a.Cause = finding.Finding{
			Code: code, Machine: e.scene.Self, Remedy: finding.ForCode(code),
			Sentence: fmt.Sprintf("%s: %s can't write: %v", key, e.scene.Self, e.unsaved),
		}
	case len(a.Chain) > 0:
		a.Cause = e.causeOf(s, a.Chain)
	case blocks >= 0:
		a.Verdict, a.Cause = lifecycle.Blocked, harms[blocks]
	case Expelled(e.core, key):
		a.Cause = e.removed(key)
	default:
		a.Cause, a.Description = e.reached(s), description(e.core, e.scene, subject(s))
	}

	a.Cause.Object = key
	return a, true
}

// remarks returns all else that is known about some objects and their machines, as notices. One pod speaks for its siblings.
func (e *Explainer) remarks(nodes []engine.Seen, harms []finding.Finding) (list []finding.Finding) {
	known := e.knownAbout(nodes)
	type source struct {
		object  api.Key
		machine string
	}
	speakers := map[string]source{} // by the ID of the problem
	for _, f := range harms {
		speakers[e.problemID(f)] = source{}
		if !f.Root.Likely { // its sentence has the cause
			speakers[f.Root.ID] = source{}
		}
	}

	for _, f := range known {
		id, from := e.problemID(f), source{f.Object, f.Machine}
		speaker, told := speakers[id]
		isOutdated := f.Layer == finding.Evidence && !f.Observed.IsZero() && !e.scene.Fresh(f)
		if whole, ok := e.continued(f); ok && !isOutdated && (!told || speaker == from) {
			whole.Severity, whole.Layer = finding.Notice, max(f.Layer, finding.Cause)
			list, speakers[id] = append(list, whole), from
		}
	}
	return list[:min(len(list), maxFindings)]
}

// knownAbout returns the findings of some objects, and the causes that hold up all but the first. It adds the warnings of their
// machines and, if an object has trouble, their notices.
func (e *Explainer) knownAbout(nodes []engine.Seen) (known []finding.Finding) {
	hasTrouble := false
	for i, s := range nodes {
		if key := s.Object.Key; i > 0 && OwnerOf(s) == key {
			if p, ok := heldUp(e, s, e.chainOf(s)); ok {
				p.Because = api.Key{} // the cause includes that object's fault
				known = append(known, p.Finding)
			}
		}
		known = append(known, e.own(s)...)
		hasTrouble = hasTrouble || s.Eval.Verdict != lifecycle.Converged || finding.Worst(e.own(s)) >= finding.Warning
	}

	for _, name := range e.machinesOf(nodes) {
		machine, _ := e.See(machineKey(name))
		for _, f := range e.observed[machine.Object.Key] {
			matters := (hasTrouble || f.Severity >= finding.Warning) && (!f.Advice || nodes[0].Eval.Silent != "")
			if matters && applies(f, machine) {
				known = append(known, e.rooted(f))
			}
		}
	}
	return known
}
