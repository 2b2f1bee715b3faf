package crdt

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
)

// Outcome is the result of applying a change.
type Outcome uint8

// The outcomes. Only Took and Declined alter what readers see.
const (
	Took       Outcome = iota + 1 // it took effect
	Repeated                      // it was applied before
	Superseded                    // a result that lost against the current one
	Declined                      // refused: visible, but without effect
	Waits                         // something that it builds on has not arrived
)

// String returns the name of the outcome.
func (o Outcome) String() string {
	names := [...]string{"?", "took effect", "repeated", "superseded", "refused", "waits"}
	if int(o) < len(names) {
		return names[o]
	}
	return names[0]
}

// Applied is the result of [State.Apply].
type Applied struct {
	Object  Ref
	Outcome Outcome
	// Reason is why a change was refused or waits.
	Reason string
	// Unjudged reports that the change waits for the authorisation under which it was written.
	Unjudged bool
	// Released is the number of waiting changes that this one let in. All belong to the same object.
	Released int
}

// State folds changes into objects. The same set of changes gives the same state, in any order,
// grouping and repetition. It is not safe for concurrent use, but the objects that it returns are.
type State struct {
	cfg   Config
	level uint32
	slots map[Ref]*slot
	kinds map[string]*index
	room  room
	names *Names // one copy of each kind, namespace and step
	sum   sum
	count int     // members of sum
	dirty []*slot // slots that changed since the last call of Hash
	asked bool    // Hash was called at least once
	// opened are the open slots. The others are packed.
	opened openSlots
	// scratch is a buffer for data that is only hashed or copied.
	scratch []byte
	// file is the checkpoint that packed objects are read from, or nil. inMemory and onDisk are the
	// sizes in bytes of the packed objects in memory and in the file.
	file     File
	inMemory int
	onDisk   int
}

// NewState returns an empty state.
func NewState(cfg Config) (*State, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	limit := cfg.MaxWaiting
	if limit == 0 {
		limit = defaultMaxWaiting
	}
	return &State{
		cfg:    cfg,
		level:  cfg.Level,
		slots:  map[Ref]*slot{},
		kinds:  map[string]*index{},
		room:   newRoom(limit),
		names:  NewNames(maxNames),
		opened: openSlots{limit: cmp.Or(cfg.Open, defaultOpen)},
	}, nil
}

// Apply folds one change under its ID. The caller must have checked the signature. Apply also takes
// changes that can't have an effect yet, since nothing of an accepted log may be dropped.
// [State.Admits] bounds the number of waiting changes.
func (s *State) Apply(c Change, id ID) Applied {
	sl := s.slot(c.Object)
	v := s.offer(sl, &c, id)
	a := Applied{Object: sl.ref, Outcome: v.outcome, Reason: v.reason}
	a.Unjudged = v.outcome == Waits && v.cause == forAuthorisation
	if v.outcome == Waits {
		s.room.enter(&waiter{c, id, v})
	}
	a.Released = s.release(sl, v.arrived)
	s.refresh(sl)
	s.trim()
	return a
}

// release applies the changes that waited for the arrived ones, and in turn those that waited for
// them. A change that builds on another object's change keeps waiting, since its own object never
// gets that change.
func (s *State) release(sl *slot, arrived []ID) (released int) {
	for len(arrived) > 0 {
		waiters := s.take(arrived[0])
		arrived = arrived[1:]
		for _, w := range waiters {
			if w.change.Object != sl.ref {
				s.room.enter(w)
				continue
			}
			v := s.offer(sl, &w.change, w.id)
			if v.outcome == Waits {
				w.verdict = v
				s.room.enter(w)
				continue
			}
			released++
			arrived = append(arrived, v.arrived...)
		}
	}
	return released
}

// verdict is the result of offer.
type verdict struct {
	outcome Outcome
	reason  string
	cause   cause
	missing ID   // ID of what it waits for, if that has one
	arrived []ID // IDs that others may have waited for
}

func waits(why cause, missing ID) verdict {
	return verdict{outcome: Waits, cause: why, missing: missing, reason: why.String()}
}

// offer folds a change if everything that it builds on has arrived.
func (s *State) offer(sl *slot, c *Change, id ID) verdict {
	if s.room.holds(id) {
		return verdict{outcome: Repeated}
	}
	if c.Level > s.level {
		return waits(forLevel, ID{})
	}
	sh := shapeOf(c)
	if sh.malformed != "" {
		return decline(&sl.refusals, c, id, sh.malformed)
	}
	if !sh.result && s.cfg.byMember(c) {
		return decline(&sl.refusals, c, id, notAManager)
	}
	if sh.creates {
		return s.create(sl, c, id, sh)
	}
	line, gen := sl.incarnation(c.Incarnation)
	if line == nil {
		return waits(forIncarnation, c.Incarnation)
	}
	if why := line.root().refused; why != "" {
		return decline(&line.refusals, c, id, "its object's creation was refused: "+why)
	}
	if sh.result {
		return s.result(line, gen, c, id)
	}
	return s.edit(line, gen, c, id, sh)
}

func decline(among *refusals, c *Change, id ID, reason string) verdict {
	r := Refusal{Change: id, Author: strings.Clone(c.Author), HLC: c.HLC, Reason: reason}
	return verdict{outcome: among.add(r), reason: reason}
}

// permit asks Config.Permits whether the author is authorised.
func (s *State) permit(c *Change) (refused string, wait bool) {
	if s.cfg.Permits == nil {
		return "", false
	}
	err := s.cfg.Permits(*c)
	switch {
	case err == nil:
		return "", false
	case errors.Is(err, ErrNotYet):
		return "", true
	}
	return err.Error(), false
}

func (s *State) create(sl *slot, c *Change, id ID, sh shape) verdict {
	if sl.find(id) {
		return verdict{outcome: Repeated}
	}
	refused, wait := s.permit(c)
	if wait {
		return waits(forAuthorisation, ID{})
	}
	n := newNode(c, id, nil, 0, sh.traits(true))
	if n.refused = s.trespass(c, c.Author); n.refused == "" {
		n.refused = refused
	}
	line := &lineage{gens: []*Object{{ref: sl.ref, id: id, creator: n.author, since: n}}}
	line.insert(n)
	sl.lines = append(sl.lines, line)
	return tookOrNot(n, id)
}

func tookOrNot(n *node, arrived ...ID) verdict {
	if !n.counts() {
		return verdict{outcome: Declined, reason: n.refused, arrived: arrived}
	}
	return verdict{outcome: Took, arrived: arrived}
}

func (s *State) edit(line *lineage, gen int, c *Change, id ID, sh shape) verdict {
	if line.find(id) != nil {
		return verdict{outcome: Repeated}
	}
	parents := make([]*node, len(c.Parents))
	for i, p := range c.Parents {
		if parents[i] = line.find(p); parents[i] == nil {
			return waits(forParent, p)
		}
	}
	denied, wait := s.permit(c)
	if wait {
		return waits(forAuthorisation, ID{})
	}
	creator := line.root().author
	refused := s.trespass(c, creator)
	if refused == "" {
		refused = denied
	}
	byOwner := isOwner(c.Author, s.specOwner(c.Object.Kind, creator))
	if refused != "" && !(sh.merges || byOwner && (sh.spec || sh.deletes)) {
		return decline(&line.refusals, c, id, refused)
	}
	n := newNode(c, id, parents, gen, sh.traits(byOwner))
	if n.refused = refused; refused == "" && n.is(traitCausal) && line.knewDeletion(n) {
		n.refused = "its author knew that the object was deleted"
	}
	if revived := line.insert(n); !revived.IsZero() {
		return tookOrNot(n, id, revived)
	}
	return tookOrNot(n, id)
}

// traits returns the traits of a node. byOwner reports whether its author owns the spec.
func (s shape) traits(byOwner bool) (t trait) {
	if s.creates {
		t |= traitCreates | traitRev | traitCausal
	}
	if s.deletes {
		t |= traitDeletes | traitCausal
	}
	if s.merges {
		t |= traitCausal
	}
	if s.spec {
		t |= traitSpec
		if byOwner {
			t |= traitRev | traitCausal
		}
	}
	return t
}

// knewDeletion reports whether n's ancestors include a deletion of the generation that n names, or
// of a later one.
func (l *lineage) knewDeletion(n *node) bool {
	if len(l.gens) == 1 {
		return false
	}
	ancestors := closure(n.parents)
	return slices.ContainsFunc(l.nodes, func(d *node) bool {
		return d.is(traitDeletes) && d.counts() && d.gen >= n.gen && ancestors.has(d)
	})
}

// result merges the registers of a change. The winner is chosen before its authorisation is judged,
// so that dropping the losers never matters.
func (s *State) result(line *lineage, gen int, c *Change, id ID) verdict {
	refused, wait := s.permit(c)
	if wait {
		return waits(forAuthorisation, ID{})
	}
	if why := s.trespass(c, line.root().author); why != "" {
		return decline(&line.refusals, c, id, why)
	}
	v := verdict{outcome: Repeated}
	for i := range c.Ops {
		o := &c.Ops[i]
		g := stepResult{step: s.names.One(s.cfg.registerOf(c, o)), body: o.Register.encoded(), stamp: c.HLC, change: id, refused: refused}
		next, outcome := line.gens[gen].withResult(g)
		line.gens[gen] = next
		if v.outcome != Took && outcome != Repeated {
			v.outcome = outcome
		}
	}
	if v.outcome == Took && refused != "" {
		v.outcome, v.reason = Declined, refused
	}
	return v
}

func (s *State) slot(ref Ref) *slot {
	sl := s.slots[ref]
	if sl == nil {
		ref = Ref{s.names.One(ref.Kind), s.names.One(ref.Namespace), strings.Clone(ref.Name)}
		sl = &slot{ref: ref}
		s.slots[ref] = sl
	}
	s.open(sl)
	return sl
}

// maxNames bounds the number of interned kinds, namespaces and steps.
const maxNames = 4096

// refresh updates everything that depends on the slot as a whole.
func (s *State) refresh(sl *slot) {
	sl.settle()
	s.opened.count(sl.contents)
	s.forget(sl)
	if sl.view != nil {
		s.list(sl)
	}
	s.soil(sl)
}

// forget drops the packed form of a slot.
func (s *State) forget(sl *slot) {
	if sl.packed != nil {
		s.inMemory -= len(*sl.packed)
	}
	s.onDisk -= int(sl.stored.size)
	sl.packed, sl.stored = nil, place{}
}

// soil marks the slot's hash as out of date. Before the first call of Hash, all hashes are.
func (s *State) soil(sl *slot) {
	if s.asked && !sl.dirty {
		sl.dirty = true
		s.dirty = append(s.dirty, sl)
	}
}

// list adds a slot to the index of its kind.
func (s *State) list(sl *slot) {
	if sl.listed {
		return
	}
	sl.listed = true
	x := s.kinds[sl.ref.Kind]
	if x == nil {
		x = &index{}
		s.kinds[sl.ref.Kind] = x
	}
	x.fresh = append(x.fresh, sl)
}

// Retry judges the changes that wait for authorisation again. It returns the names of their objects.
func (s *State) Retry() []Ref { return s.again(forAuthorisation) }

func (s *State) again(why cause) []Ref {
	refs := map[Ref]struct{}{}
	for _, w := range s.room.leave(why) {
		sl := s.slot(w.change.Object)
		v := s.offer(sl, &w.change, w.id)
		if v.outcome == Waits {
			w.verdict = v
			s.room.enter(w)
		}
		s.release(sl, v.arrived)
		s.refresh(sl)
		refs[sl.ref] = struct{}{}
		s.trim()
	}
	return slices.SortedFunc(maps.Keys(refs), Ref.Compare)
}
