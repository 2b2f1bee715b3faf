package crdt

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// Compare orders names by kind, namespace and name.
func (r Ref) Compare(o Ref) int {
	if c := strings.Compare(r.Kind, o.Kind); c != 0 {
		return c
	}
	if c := strings.Compare(r.Namespace, o.Namespace); c != 0 {
		return c
	}
	return strings.Compare(r.Name, o.Name)
}

// Refusal is a change without effect, and the reason.
type Refusal struct {
	Change ID
	Author string
	HLC    uint64
	Reason string
}

// maxRefusals bounds the refused changes that an incarnation remembers, not counting revisions. The
// latest are kept, by (HLC, ID), which are the same at every replica.
const maxRefusals = 32

// slot is everything that is known about one name.
type slot struct {
	ref       Ref
	*contents // nil while the slot is packed
	// packed and stored are the packed contents, in memory or in the file of a checkpoint. An open
	// slot that changed has neither.
	packed *string
	stored place
	hash   *ID  // the slot's hash in State.sum; nil before the first call of Hash
	dirty  bool // in State.dirty, since hash is out of date
	listed bool // in State.kinds
	// discarded reports that the slot is empty and no longer in State.slots.
	discarded bool
}

// incarnation returns the lineage and the generation with an identity, or nil.
func (sl *contents) incarnation(id ID) (line *lineage, gen int) {
	for _, l := range sl.lines {
		for g, o := range l.gens {
			if o.id == id {
				return l, g
			}
		}
	}
	return nil, 0
}

func (sl *contents) find(created ID) bool {
	return slices.ContainsFunc(sl.lines, func(l *lineage) bool { return l.root().id == created })
}

func (r Refusal) compare(o Refusal) int {
	if c := cmp.Compare(o.HLC, r.HLC); c != 0 {
		return c
	}
	return bytes.Compare(o.Change[:], r.Change[:])
}

// refusals are the latest refused changes, latest first.
type refusals []Refusal

func (all *refusals) add(r Refusal) Outcome {
	i, found := slices.BinarySearchFunc(*all, r, Refusal.compare)
	if found {
		return Repeated
	}
	*all = slices.Insert(*all, i, r)
	if len(*all) > maxRefusals {
		*all = (*all)[:maxRefusals]
	}
	return Declined
}

// refused returns the latest refusals of a name. Each incarnation remembers its own: collecting it
// removes them, and they never displaced any others.
func (sl *contents) refused() refusals {
	all := slices.Clone(sl.refusals)
	for _, l := range sl.lines {
		all = append(all, l.refusals...)
	}
	slices.SortFunc(all, Refusal.compare)
	return all[:min(len(all), maxRefusals)]
}

// settle decides which incarnation holds the name, and updates all of them.
func (sl *contents) settle() {
	winner, losers := sl.contest()
	for _, l := range sl.lines {
		for g, o := range l.gens {
			l.gens[g] = o.standing(o == winner, losers)
		}
	}
	sl.view = sl.holder()
}

// contest returns the live incarnation with the lowest (stamp, ID), and the others as losers.
func (sl *contents) contest() (winner *Object, losers []Loser) {
	live := make([]*Object, 0, 4) // usually one, so that this stays on the stack
	for _, l := range sl.lines {
		for _, o := range l.gens {
			if o.live() {
				live = append(live, o)
			}
		}
	}
	if len(live) == 0 {
		return nil, nil
	}
	slices.SortFunc(live, compareSince)
	for _, o := range live[1:] {
		losers = append(losers, Loser{o.id, o.creator})
	}
	return live[0], losers
}

// standing returns the object with its relation to the name updated.
func (o *Object) standing(holds bool, losers []Loser) *Object {
	if !holds {
		losers = nil
	}
	if o.holds == holds && slices.Equal(o.losers, losers) {
		return o
	}
	next := *o
	next.holds, next.losers = holds, losers
	return &next
}

// holder returns the incarnation that holds the name, or else the deleted one that began last.
func (sl *contents) holder() *Object {
	var last *Object
	for _, l := range sl.lines {
		for _, o := range l.gens {
			if o.holds {
				return o
			}
			if o.Deleted() && o.shown() && (last == nil || compareSince(last, o) < 0) {
				last = o
			}
		}
	}
	return last
}

// incarnations returns all visible incarnations, in the order in which they began.
func (sl *contents) incarnations() []*Object {
	var all []*Object
	for _, l := range sl.lines {
		for _, o := range l.gens {
			if o.shown() {
				all = append(all, o)
			}
		}
	}
	slices.SortFunc(all, compareSince)
	return all
}

// index lists the names of a kind that have a view, in order. Additions gather in fresh until the
// next read merges them, so that loading many names costs no more than sorting them.
type index struct {
	sorted, fresh []*slot
	discarded     int // how many of them are discarded and must be left out
}

func compareSlots(a, b *slot) int { return a.ref.Compare(b.ref) }

// noteDiscarded counts a discarded slot. It drops all such slots once they are the majority, since some kinds are never read.
func (x *index) noteDiscarded() {
	x.discarded++
	if 2*x.discarded > len(x.sorted)+len(x.fresh) {
		x.dropDiscarded()
	}
}

func (x *index) dropDiscarded() {
	gone := func(sl *slot) bool { return sl.discarded }
	x.sorted, x.fresh = slices.DeleteFunc(x.sorted, gone), slices.DeleteFunc(x.fresh, gone)
	x.discarded = 0
}

func (x *index) all() []*slot {
	if x.discarded > 0 {
		x.dropDiscarded()
	}
	if len(x.fresh) == 0 {
		return x.sorted
	}
	slices.SortFunc(x.fresh, compareSlots)
	i, j := len(x.sorted)-1, len(x.fresh)-1
	x.sorted = append(x.sorted, x.fresh...)
	for k := len(x.sorted) - 1; j >= 0; k-- { // merge from the back, in place
		if i >= 0 && compareSlots(x.sorted[i], x.fresh[j]) > 0 {
			x.sorted[k] = x.sorted[i]
			i--
		} else {
			x.sorted[k] = x.fresh[j]
			j--
		}
	}
	x.fresh = nil
	return x.sorted
}
