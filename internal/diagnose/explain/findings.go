package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// maxFindings bounds the findings of one object. A deployment with a thousand pods could inherit as many.
const maxFindings = 20

// Findings returns an object's problems beside its steps, the worst first. They come from its kind, from the checks of
// machines, and from the objects that do its work.
func (e *Explainer) Findings(key api.Key) []finding.Finding {
	if list, known := e.found[key]; known {
		return list
	}
	e.found[key], e.pending[key] = nil, true
	defer delete(e.pending, key)

	s, ok := e.see(key)
	if !ok || e.hidden(key) {
		return nil
	}

	var list []finding.Finding
	told := map[string]bool{} // the sentences that continue another one
	own := limitReported(key, e.own(s))
	for _, f := range own {
		f.Object = cmp.Or(f.Object, key)
		whole, rest := e.continued(f, maxDepth)
		if whole.Sentence != "" && (rest != "" || !f.Suspects) {
			list = append(list, whole)
			told[rest] = told[rest] || f.Sentence != ""
		}
	}
	list = slices.Concat(list, e.ofSupports(s), e.ofMachine(s), ofUnreached(e, own))

	list = finding.Rank(slices.DeleteFunc(list, func(f finding.Finding) bool { return told[f.Sentence] }))
	e.found[key] = slices.Clip(list[:min(len(list), maxFindings)])
	return e.found[key]
}

// own returns the findings about an object itself.
func (e *Explainer) own(s engine.Seen) (list []finding.Finding) {
	key := s.Object.Key
	if compute := s.Kind.Explainer.Findings; compute != nil {
		list = compute(e.scene, subject(s))
	}
	list = slices.DeleteFunc(slices.Concat(list, affecting(e, s)), func(f finding.Finding) bool {
		return !e.scene.Asked && f.Figures[finding.FigureEvidence] == finding.ForWhy
	})

	for _, f := range slices.Concat(e.observed[key], e.observed[api.Key{Kind: key.Kind}]) {
		if f.Code == finding.PeerStopped && s.Eval.Goal == api.TargetDrained {
			continue // a drained machine may be switched off
		}

		// A report can be older than a stop or a move, and only an object's own machine knows about it.
		placed, stopped := s.Kind.Table.OnMachine && !s.Kind.Table.IsMachine, s.Kind.Table.HasContainers && !hasStarted(s)
		if !stopped && (!placed || f.Machine == s.Kind.MachineOf(s.Object)) && f.Figures[finding.FigureEvidence] == "" {
			f.Object = key
			list = append(list, f)
		}
	}

	if key == machineKey(e.scene.Self) {
		list = append(list, ofVoters(e)...)
	}
	return slices.Concat(list, conflictFindings(s), e.strayTwin(s))
}

// affecting returns the findings that other kinds have about an object.
func affecting(e *Explainer, s engine.Seen) (list []finding.Finding) {
	for _, affects := range e.affects {
		list = append(list, affects(e.scene, subject(s))...)
	}
	return list
}

// hasStarted reports whether an object's containers were started, and are not to stop. They need not be ready.
func hasStarted(s engine.Seen) bool {
	done := slices.ContainsFunc(s.Eval.Steps, func(st lifecycle.StepState) bool {
		return st.Step == "container" && st.State == lifecycle.StateDone
	})
	return done && !s.Object.Deleted && s.Eval.Goal != api.TargetStopped
}

// NoQuorum returns a finding if this machine reaches too few voters.
func (e *Explainer) NoQuorum() []finding.Finding {
	able, need := e.core.Quorum()
	if able >= need {
		return nil
	}
	return []finding.Finding{{
		Object: machineKey(e.scene.Self), Code: api.NoMajority, Severity: finding.Warning, Machine: e.scene.Self,
		Figures: map[string]string{"reachable": fmt.Sprint(able), "required": fmt.Sprint(need)}, Remedy: finding.ForCode(api.NoMajority),
		Sentence: fmt.Sprintf("only %d of the required %d voters can be reached: leased pods can't start, "+
			"and pods of silent machines are not replaced", able, need),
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
	return withoutRepeats(e, list)
}

func (e *Explainer) supports(s engine.Seen) []lifecycle.Support {
	if of := s.Kind.Explainer.Supports; of != nil {
		return of(e.scene, subject(s))
	}
	return nil
}

// works reports whether an object has no critical finding.
func (e *Explainer) works(key api.Key) bool { return finding.Worst(e.Findings(key)) < finding.Critical }

// ofMachine returns the findings of an object's machine, one step less severe. If that machine is silent, it adds those
// of this one, since the cause may be here.
func (e *Explainer) ofMachine(s engine.Seen) (list []finding.Finding) {
	machines := []string{s.Kind.MachineOf(s.Object)}
	switch {
	case !s.Kind.Table.OnMachine:
		return nil
	case s.Kind.Table.IsMachine && s.Eval.Silent == "":
		return nil // they are its own
	case s.Kind.Table.IsMachine:
		machines = []string{e.scene.Self}
	case s.Eval.Silent != "":
		machines = append(machines, e.scene.Self)
	}

	for _, machine := range machines {
		for _, f := range e.observed[machineKey(machine)] {
			if f.Figures[finding.FigureEvidence] != "" || (f.Figures[finding.FigureAdvice] == "true" && s.Eval.Silent == "") {
				continue // it names no problem, so it explains nothing about the object
			}

			least := finding.Notice
			explains := f.Figures[finding.FigureExplains]
			suffers := func(own finding.Finding) bool { return own.Severity >= finding.Warning && f.HasCauseOf(own) }
			// Many pods look up no names.
			spared := explains == finding.ExplainsLookups && !slices.ContainsFunc(e.observed[s.Object.Key], suffers)
			if explains != "" && !spared { // it must keep up with the errors that it causes
				least = min(f.Severity, finding.Warning)
			}
			if f.Figures[finding.FigureAffected] == "" {
				f.Severity = max(f.Severity-1, least)
				list = append(list, f)
			}
		}
	}
	return list
}

// ofUnreached returns some failed checks of the machines that some findings' connections don't reach. They are notices, since a check
// may concern other packets.
func ofUnreached(e *Explainer, findings []finding.Finding) (list []finding.Finding) {
	machines := map[string]bool{}
	for _, f := range findings {
		if f.Because.Name == "" || !e.hidden(f.Because) { // the reader may not know where that runs
			for machine := range strings.FieldsSeq(f.Figures[finding.FigureUnreached]) {
				machines[machine] = true
			}
		}
	}

	for _, machine := range slices.Sorted(maps.Keys(machines)) {
		taken := 0
		for _, f := range e.observed[machineKey(machine)] {
			if taken < maxHints && f.Code == finding.MachineCheck && f.Severity >= finding.Warning && f.Figures[finding.FigureAdvice] == "" {
				f.Severity = finding.Notice
				list = append(list, f)
				taken++
			}
		}
	}
	return list
}

// Machines returns the machines whose observations concern an object, sorted. all is true if every machine's do.
func (e *Explainer) Machines(key api.Key) (names []string, all bool) {
	machines := map[string]bool{}
	related := e.related(key)
	concerned := slices.Concat(related, involved(e, related))
	if slices.ContainsFunc(e.Findings(key), isTrouble) {
		for _, c := range otherClients(e, related) {
			concerned = append(concerned, c.Seen)
		}
	}

	for _, s := range concerned {
		all = all || s.Kind.Explainer.Everywhere
		for _, f := range e.observed[s.Object.Key] {
			for machine := range strings.FieldsSeq(f.Figures[finding.FigureUnreached]) {
				if _, exists := e.see(machineKey(machine)); exists {
					machines[machine] = true
				}
			}
		}
		if s.Eval.Silent != "" {
			machines[e.scene.Self], machines[s.Eval.Silent] = true, true
		} else if machine := s.Kind.MachineOf(s.Object); machine != "" {
			machines[machine] = true
			for _, f := range e.observed[machineKey(machine)] {
				machines[cmp.Or(f.Machine, machine)] = true // the other end of a path
			}
		}
	}
	return slices.Sorted(maps.Keys(machines)), all
}
