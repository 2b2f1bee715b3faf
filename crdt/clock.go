package crdt

import "time"

// MaxDrift is how far a reading may be ahead of the physical clock before one of the two is assumed
// to be wrong. Changes written under a wrong clock are replicated and ordered like all others, but
// no other clock follows it.
const MaxDrift = 5 * time.Minute

// Clock is a hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014). A reading is
// Unix milliseconds << 16 | counter. It is greater than all earlier and all observed readings,
// unless these are more than [MaxDrift] ahead. The zero value is ready to use.
//
// Order does not depend on the clock alone: a change is later than its parents whatever the clocks
// show, and [State.Later] covers the other cases.
type Clock struct {
	last uint64
}

// Now returns the next reading. Readings only go back if the physical clock was set back by more
// than [MaxDrift].
func (c *Clock) Now(physicalMillis int64) uint64 {
	c.last = max(Sane(c.last, physicalMillis)+1, physical(physicalMillis))
	return c.last
}

// Observe makes later readings greater than that of another clock, unless the other clock is wrong.
func (c *Clock) Observe(hlc uint64, physicalMillis int64) {
	c.last = max(c.last, Sane(hlc, physicalMillis))
}

// Sane returns hlc, or the physical time if hlc is more than [MaxDrift] ahead of it.
func Sane(hlc uint64, physicalMillis int64) uint64 {
	if now := physical(physicalMillis); hlc > now && hlc-now > uint64(MaxDrift.Milliseconds())<<16 {
		return now
	}
	return hlc
}

// Millis returns the physical part of a reading, in Unix milliseconds.
func Millis(hlc uint64) int64 { return int64(hlc >> 16) }

func physical(millis int64) uint64 {
	return min(uint64(max(millis, 0)), freeRange>>16) << 16
}

// Later returns the least reading that orders a change after what it replaces, where its parents
// don't ensure that. This concerns the next result of an attempt, writes to the lifecycle, and the
// next object of a name. The clock behind the current value may have been wrong.
func (s *State) Later(c *Change) (least uint64) {
	sl := s.at(c.Object)
	if sl == nil {
		return 0
	}
	defer s.trim()
	if c.Incarnation.IsZero() {
		return sl.began()
	}
	line, gen := sl.incarnation(c.Incarnation)
	if line == nil {
		return 0
	}
	for i := range c.Ops {
		least = max(least, line.gens[gen].later(&c.Ops[i], s.cfg.registerOf(c, &c.Ops[i])))
	}
	return min(least, maxHLC)
}

func (o *Object) later(op *Op, register string) uint64 {
	if r := op.Register; r != nil {
		if i, found := o.result(register); found {
			if attempt, executor := o.results[i].key(); attempt == r.Attempt && executor == r.Executor {
				return after(o.results[i].stamp)
			}
		}
		return 0
	}
	if i, found := findCell(o.cells, op.Path); found && !o.cells[i].node.is(traitCausal) {
		return after(o.cells[i].node.stamp)
	}
	return 0
}

// began returns the least reading after the beginnings of all incarnations of the name.
func (sl *contents) began() (least uint64) {
	for _, l := range sl.lines {
		for _, o := range l.gens {
			if o.since != nil {
				least = max(least, after(o.since.stamp))
			}
		}
	}
	return min(least, maxHLC)
}
