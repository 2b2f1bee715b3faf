package engine

import (
	"maps"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

// ledgerKey is a loop and an object that it writes about.
type ledgerKey struct {
	ref  crdt.Ref
	loop string
}

// entryCounts holds how much this peer's loops wrote about objects recently. It is local, since
// every peer counts its own entries.
type entryCounts struct {
	of   map[ledgerKey]lifecycle.Entries
	kept int // by the last sweep
}

// fewCounts is the number of counts that are not worth a sweep.
const fewCounts = 256

// childrenPerBudget is the number of children whose rollout fits into the budget of their parent. A parent with more has a budget in
// proportion.
const childrenPerBudget = 15

// note counts an entry of a loop that manages some children, or none.
// Whenever the counts have doubled, it drops those with a full budget.
func (c *entryCounts) note(ref crdt.Ref, loop string, children int32, now time.Time) {
	if len(c.of) >= max(fewCounts, 2*c.kept) {
		maps.DeleteFunc(c.of, func(_ ledgerKey, e lifecycle.Entries) bool { return !now.Before(e.Earned) })
		c.kept = len(c.of)
	}

	key := ledgerKey{ref, loop}
	entries := c.of[key].Note(now)
	cost := lifecycle.EntryEvery * childrenPerBudget / time.Duration(max(children, childrenPerBudget))
	entries.Earned = entries.Earned.Add(cost - lifecycle.EntryEvery)
	put(&c.of, key, entries)
}

// Budget returns the number of entries that a loop may write at once about one object of a kind.
func (e *catalog) Budget(kind, loop string) int {
	if k, ok := e.kindOf(kind); ok {
		return k.Graph.Budget(loop)
	}
	return lifecycle.DefaultEntries
}

// Verdicts returns the number of objects by kind and verdict.
func (q Queries) Verdicts() map[string]map[lifecycle.State]int {
	counts := map[string]map[lifecycle.State]int{}
	for _, t := range q.e.table.objects {
		if t.life == 0 || t.gone || q.e.table.departed(t) {
			continue
		}
		if counts[t.ref.Kind] == nil {
			counts[t.ref.Kind] = map[lifecycle.State]int{}
		}
		counts[t.ref.Kind][q.e.evaluator.verdictOf(t)]++
	}
	return counts
}

// Exhausted returns the number of objects for which a loop is held back here, with its budget spent.
func (e *Engine) Exhausted(loop string) (objects int) {
	for key, entries := range e.entries.of {
		if key.loop == loop && e.turn.Now.Before(entries.Until(e.catalog.Budget(key.ref.Kind, loop))) {
			objects++
		}
	}
	return objects
}
