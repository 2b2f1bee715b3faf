package alerts

import (
	"cmp"
	"slices"

	"starling.dev/starling/feature/alerts/decide"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/lifecycle/finding"
)

// causesFirst moves each cause that the alert may announce before its effects. It gets their severity, and names their objects.
func (r *round) causesFirst(problems []finding.Problem, silenced map[string]bool) (list []finding.Problem) {
	hasEffects := map[string]bool{}
	for _, p := range problems {
		if p.CauseID() != p.ID() {
			hasEffects[p.CauseID()] = true
		}
	}

	isOld := map[string]bool{}
	for _, e := range r.entries {
		isOld[e.ID] = e.Ended == 0 && e.IsOld(r.spec.For, r.cfg.Now())
	}

	var silencedCauses, loud, late, quiet []finding.Problem
	for _, p := range problems {
		switch {
		case silenced[p.ID()] && hasEffects[p.ID()]:
			silencedCauses = append(silencedCauses, p)
		case !r.selects(p) || silenced[p.ID()]:
			quiet = append(quiet, p)
		case p.Root.Likely && p.CauseID() != p.ID() && isOld[storedID(p.CauseID())]: // it must not make that more severe
			late = append(late, p)
		default:
			loud = append(loud, p)
		}
	}

	for _, group := range explain.ByCause(loud) {
		r.keepLead(&group)
		for _, effect := range group.Effects[:min(len(group.Effects), maxAffected)] {
			if effect.Object != group.Object && !slices.Contains(group.Affected, effect.Object) {
				group.Affected = append(slices.Clip(group.Affected), effect.Object)
			}
			group.Root.Effect = cmp.Or(group.Root.Effect, effect.Root.Effect)
		}
		list = append(append(list, group.Problem), group.Effects...)
	}
	return slices.Concat(silencedCauses, list, late, quiet)
}

// keepLead lets an effect that was announced go on standing for a group whose cause is no problem itself.
func (r *round) keepLead(g *explain.Group) {
	isOpen := func(p finding.Problem) bool {
		id := storedID(p.ID())
		return slices.ContainsFunc(r.entries, func(e decide.Entry) bool { return e.ID == id && e.Ended == 0 })
	}

	if i := slices.IndexFunc(g.Effects, isOpen); i >= 0 && g.ID() != g.CauseID() && !isOpen(g.Problem) {
		g.Effects[i].Severity = g.Severity
		g.Problem, g.Effects[i] = g.Effects[i], g.Problem
	}
}
