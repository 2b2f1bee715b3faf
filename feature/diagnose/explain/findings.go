package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// maxFindings bounds the findings of one object. A deployment with a thousand pods could inherit as many.
const maxFindings = 20

// Findings returns the harms of an object beside its steps, the worst first, each with its deepest cause. They come from its kind, from
// the checks of machines, and from the objects that do its work.
func (e *Explainer) Findings(key api.Key) []finding.Finding {
	if list, known := e.found[key]; known {
		return list
	}
	e.found[key] = nil

	s, ok := e.See(key)
	if !ok || e.hidden(key) {
		return nil
	}

	var list []finding.Finding
	for _, f := range e.own(s) {
		if f.Layer != finding.Harm {
			continue
		}
		if whole, ok := e.continued(f); ok {
			list = append(list, e.traced(whole))
		}
	}

	list = append(list, e.ofSupports(s)...)
	list = finding.Rank(append(list, e.ofMachine(s)...))
	e.found[key] = slices.Clip(list[:min(len(list), maxFindings)])
	return e.found[key]
}

// own returns the harms, the causes and the evidence of an object itself. It follows none of them to other objects.
func (e *Explainer) own(s engine.Seen) []finding.Finding {
	key := s.Object.Key
	list, known := e.owned[key]
	if known {
		return list
	}

	if compute := s.Kind.Explainer.Findings; compute != nil {
		list = slices.Clone(compute(e.scene, subject(s)))
	}
	for _, affects := range e.affects {
		list = append(list, affects(e.scene, subject(s))...)
	}
	for _, f := range slices.Concat(e.observed[key], e.observed[api.Key{Kind: key.Kind}]) {
		if f.Object.Name == "" { // it concerns all objects of the kind, so they share the cause
			f.Root.ID = finding.ProblemID(machineKey(f.Machine), f.Code, f.Check)
		}
		if applies(f, s) {
			f.Object = key
			list = append(list, f)
		}
	}
	if key == machineKey(e.scene.Self) {
		list = append(list, ofVoters(e)...)
	}

	list = limitReported(key, append(list, conflictFindings(s)...))
	for i, f := range list {
		f.Object = cmp.Or(f.Object, key)
		list[i] = e.rooted(f)
	}
	e.owned[key] = list
	return list
}

// applies reports whether an observation holds for an object now. A report can be older than a stop or a move.
func applies(f finding.Finding, s engine.Seen) bool {
	switch table := s.Kind.Table; {
	case f.Layer == finding.Fact:
		return false
	case table.IsMachine && f.Code == finding.PeerStopped:
		return s.Eval.Goal != api.TargetDrained // a drained machine may be switched off
	case table.OnMachine && !table.IsMachine && f.Machine != s.Kind.MachineOf(s.Object):
		return false
	case !table.HasContainers:
		return true
	}

	// A pod that keeps crashing has no running container, and its last one tells why.
	container, _ := s.Eval.Step("container")
	return !s.Object.Deleted && s.Eval.Goal != api.TargetStopped && (container.State == lifecycle.StateDone || f.Layer != finding.Harm)
}

// rooted returns a finding as its own deepest cause.
func (e *Explainer) rooted(f finding.Finding) finding.Finding {
	if f.From != "" && f.To != "" { // both ends of a connection have the finding
		from, _ := e.scene.Parse(f.From)
		to, _ := e.scene.Parse(f.To)
		f.Root.ID = finding.ProblemID(cmp.Or(e.ownerOf(from), f.Object), f.Code, "to "+e.ownerOf(to).String())
	}
	if reason, known := e.scene.Silence(f.Object.Name); known && reason.Object == f.Object && reason.Code == f.Code {
		f.Root.ID = finding.ProblemID(f.Object, api.MachineSilent, "")
	}
	f.Symptom |= finding.SymptomOf(f.Continues)
	f.Root.ID, f.Root.Text = cmp.Or(f.Root.ID, e.problemID(f)), f.Sentence
	return f
}

// NoQuorum returns a finding if this machine reaches too few voters.
func (e *Explainer) NoQuorum() []finding.Finding {
	able, need := e.core.Quorum()
	if able >= need {
		return nil
	}

	sentence := fmt.Sprintf("only %d of the required %d voters can be reached; jobs and pods with onLoss: failover can't start, "+
		"and pods of silent machines are not replaced", able, need)
	remedy := finding.ForCode(api.NoMajority)
	if able == 1 {
		remedy.Text += " " + reuniteRemedy
	}
	if able == 0 {
		remedy.Text = "After a restore or a reset of the quorum, wait: the voters begin after about a minute. " + remedy.Text
	}
	return []finding.Finding{{
		Object: machineKey(e.scene.Self), Code: api.NoMajority, Severity: finding.Warning, Machine: e.scene.Self,
		Figures: map[string]string{"reachable": fmt.Sprint(able), "required": fmt.Sprint(need)}, Sentence: sentence, Remedy: remedy,
	}}
}

// ofVoters returns a finding if this machine reaches too few voters, or else if their majority depends on one zone.
func ofVoters(e *Explainer) []finding.Finding {
	if lost := e.NoQuorum(); len(lost) > 0 {
		return lost
	}
	zone, seats := peer.CriticalZone(e.core)
	all := len(e.core.Voters().Seats)
	if seats == 0 || all == 1 {
		return nil
	}

	where := "in the zone " + zone
	if zone == "" {
		where = "without the label zone"
	}
	return []finding.Finding{{
		Object: machineKey(e.scene.Self), Code: finding.VotersInOneZone, Severity: finding.Notice, Machine: e.scene.Self,
		Figures:  map[string]string{"zone": zone, "voters": fmt.Sprint(seats)},
		Sentence: fmt.Sprintf("the machines %s are %d of the %d voters, so the others have no majority without them", where, seats, all),
		Remedy:   finding.Advise("The voters spread by themselves once three zones have managers, and all voters can be reached."),
	}}
}

// conflictFindings describes conflicting edits by people. They block nothing, because one of the values is in effect.
func conflictFindings(s engine.Seen) (list []finding.Finding) {
	for _, c := range Conflicts(s) {
		f := finding.Finding{
			Code: api.Conflict, Severity: finding.Warning, Figures: map[string]string{"path": c.Path},
			Sentence: fmt.Sprintf("%s: conflict in %s: %s", s.Object.Key, c.Path, strings.Join(c.Sides, ", ")),
		}
		if c.Path != "name" && c.Path != "spec" {
			f.Sentence += "; the first value is in force"
		}
		if c.Path != "name" { // there the text says what to do
			f.Remedy = finding.Run("Confirm a value with %s or `peer apply`, even if it is the current one.", "peer edit "+s.Object.Key.String())
		}
		list = append(list, f)
	}
	return list
}

// ofSupports returns the findings that an object inherits from those that do its work.
func (e *Explainer) ofSupports(s engine.Seen) (list []finding.Finding) {
	for _, group := range e.supports(s) {
		limit := finding.Warning
		if group.Vital && !slices.ContainsFunc(group.Keys, e.works) {
			limit = finding.Critical
		}

		for _, key := range group.Keys {
			for _, f := range e.Findings(key) {
				f.Severity = min(f.Severity, limit)
				if group.Vital || f.Severity > finding.Notice || s.Kind.Table.Children != "" {
					list = append(list, f)
				}
			}
		}
	}
	return list
}

// works reports whether an object has no critical finding.
func (e *Explainer) works(key api.Key) bool { return finding.Worst(e.Findings(key)) < finding.Critical }

// ofMachine returns the critical findings of an object's machine, as warnings.
func (e *Explainer) ofMachine(s engine.Seen) (list []finding.Finding) {
	if !s.Kind.Table.OnMachine || s.Kind.Table.IsMachine {
		return nil
	}

	for _, f := range e.observed[machineKey(s.Kind.MachineOf(s.Object))] {
		if f.Layer == finding.Harm && f.Severity == finding.Critical {
			f.Severity = finding.Warning
			list = append(list, e.rooted(f))
		}
	}
	return list
}
