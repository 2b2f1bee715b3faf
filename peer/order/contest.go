package order

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/crdt"
)

// Contest is the result of change sets that were written concurrently. All machines with the same log find the same one.
type Contest struct {
	Tips []crdt.ID
	// Winner is the last set of the side on which a person has last chosen a state of the project.
	Winner string
	// Losers lists the sets of other sides that overlap with that side, or with an earlier loser.
	Losers []string
}

// graph holds the entries of a log.
type graph struct {
	entries []entry
	byID    map[crdt.ID]entry
}

func (l Log) graph() graph {
	g := graph{entries: l.entries(), byID: map[crdt.ID]entry{}}
	for _, e := range g.entries {
		g.byID[e.id] = e
	}
	return g
}

// past returns an entry, and all that it follows.
func (g graph) past(id crdt.ID) map[crdt.ID]bool {
	seen, stack := map[crdt.ID]bool{}, []crdt.ID{id}
	for len(stack) > 0 {
		next := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		if !seen[next] {
			seen[next] = true
			stack = append(stack, g.byID[next].after...)
		}
	}
	return seen
}

// lastChoice returns when a person has last chosen a state before a tip. A set that has been undone or superseded does not count.
func (g graph) lastChoice(tip crdt.ID) uint64 {
	past, withdrawn := g.past(tip), map[string]bool{}
	for _, e := range slices.Backward(g.entries) {
		if !past[e.id] || withdrawn[e.set] {
			continue
		}
		if e.isChoice {
			return e.stamp
		}

		for _, set := range e.withdraws() {
			withdrawn[set] = true
		}
	}
	return 0
}

// withdraws returns the change sets that an entry undoes or supersedes.
func (e entry) withdraws() []string {
	return append(e.fields.Strings(fieldSupersedes), e.fields.String(fieldUndoes))
}

// Contest returns the contest of a log that is not settled. shareChange reports whether two change sets have changed one object.
func (l Log) Contest(shareChange func(a, b string) bool) Contest {
	g, tips := l.graph(), l.Tips()
	winner := slices.MaxFunc(tips, func(a, b crdt.ID) int {
		return cmp.Or(cmp.Compare(g.lastChoice(a), g.lastChoice(b)), cmp.Compare(g.byID[a].stamp, g.byID[b].stamp), compareIDs(a, b))
	})
	overlap := func(a, b entry) bool { return a.sharesName(b) || shareChange(a.set, b.set) }

	contest, stays := Contest{Tips: tips, Winner: g.byID[winner].set}, g.past(winner)
	var losers []entry
	for _, e := range g.entries {
		if stays[e.id] {
			continue
		}

		past := g.past(e.id)
		beats := func(other entry) bool { return stays[other.id] && !past[other.id] && overlap(e, other) }
		underlies := func(loser entry) bool { return past[loser.id] && overlap(e, loser) }
		if slices.ContainsFunc(g.entries, beats) || slices.ContainsFunc(losers, underlies) {
			losers = append(losers, e)
			contest.Losers = append(contest.Losers, e.set)
		} else {
			stays[e.id] = true
		}
	}
	return contest
}

// Superseded returns the winner against each change set that has lost a settled contest. A settlement that has lost does not count.
func (l Log) Superseded() map[string]string {
	winners := map[string]string{}
	for _, e := range slices.Backward(l.settlements()) {
		if winners[e.set] != "" {
			continue
		}
		for _, loser := range e.fields.Strings(fieldSupersedes) {
			winners[loser] = e.fields.String(fieldWinner)
		}
	}
	return winners
}

// settlements returns the entries that have superseded any. Most logs have none, and are not decoded.
func (l Log) settlements() []entry {
	hasSettlement := func(o *crdt.Object) bool { return o.Values()[fieldSupersedes] != "" }
	if !slices.ContainsFunc(l.incarnations, hasSettlement) {
		return nil
	}
	return slices.DeleteFunc(l.entries(), func(e entry) bool { return !e.fields.Has(fieldSupersedes) })
}

// WonBy returns the settlements that a change set has won, and the sets that they have undone.
func (l Log) WonBy(winner string) (sets []string) {
	for _, e := range l.settlements() {
		if e.fields.String(fieldWinner) == winner {
			sets = slices.Concat(sets, []string{e.set}, e.fields.Strings(fieldSupersedes))
		}
	}
	return sets
}

// Successor returns the first change set that a person has written on top of another, for some of the same objects, or "". One that has
// been undone or superseded does not count.
func (l Log) Successor(set string) string {
	g := l.graph()
	i := slices.IndexFunc(g.entries, func(e entry) bool { return e.set == set })
	if i < 0 {
		return ""
	}

	later, withdrawn := g.entries[i+1:], slices.Collect(maps.Keys(l.Superseded()))
	for _, e := range later {
		withdrawn = append(withdrawn, e.fields.String(fieldUndoes))
	}
	for _, e := range later {
		if e.isChoice && !slices.Contains(withdrawn, e.set) && e.sharesName(g.entries[i]) && g.past(e.id)[g.entries[i].id] {
			return e.set
		}
	}
	return ""
}

// Unknown returns the whole change sets that the author of another one did not have. It is empty if that one has no entry.
func (l Log) Unknown(to string) map[string]bool {
	g, sets := l.graph(), map[string]bool{}
	i := slices.IndexFunc(g.entries, func(e entry) bool { return e.set == to })
	if i < 0 {
		return sets
	}

	past := g.past(g.entries[i].id)
	for _, e := range g.entries {
		if !past[e.id] {
			sets[e.set] = true
		}
	}
	return sets
}
