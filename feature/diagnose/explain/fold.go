package explain

import (
	"slices"

	"starling.dev/starling/lifecycle/finding"
)

// Group holds the problems that have one cause.
type Group struct {
	// Problem is the cause, or the worst of its effects if that is no problem itself. It has the severity of the worst.
	finding.Problem
	Effects []finding.Problem
}

// ByCause groups a list that has the worst problems first, and keeps that order.
func ByCause(list []finding.Problem) (groups []Group) {
	index := map[string]int{}
	for _, p := range list {
		i, known := index[p.CauseID()]
		if !known || p.Severity < finding.Warning {
			index[p.CauseID()], groups = len(groups), append(groups, Group{Problem: p})
			continue
		}

		g := &groups[i]
		if p.ID() != p.CauseID() {
			g.Effects = append(g.Effects, p)
			continue
		}
		p.Severity = g.Severity
		g.Problem, g.Effects = p, slices.Insert(g.Effects, 0, g.Problem)
	}
	return groups
}
