package replica

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// maxEvents is the minimum number of latest results that are kept for `peer events`. The maximum is
// an eighth more.
const maxEvents = 4096

// Happened is one result of a step.
type Happened struct {
	// Arrived numbers the results in the order of their arrival at this peer.
	Arrived  uint64
	Key      api.Key
	HLC      uint64
	Loop     string
	Step     string
	Machine  string
	Register crdt.Register
}

// recent keeps the latest results, ordered by their clocks, not by arrival.
type recent struct {
	list    []*Happened
	arrived uint64
}

func (r *recent) note(c *Replica, ch crdt.Change) {
	at := crdt.Sane(ch.HLC, c.turn.Now.UnixMilli()) // otherwise a clock that was ahead would fill the list
	for _, op := range ch.Ops {
		if op.Kind != crdt.OpResult || op.Register == nil || op.Register.Executor != ch.At.Machine {
			continue
		}
		if len(r.list) >= maxEvents && at < r.list[0].HLC {
			continue // older than all others
		}
		r.arrived++
		h := &Happened{
			Arrived: r.arrived, Key: api.Key(ch.Object), HLC: at, Loop: strings.TrimPrefix(ch.Author, api.LoopAuthor),
			Step: op.Path, Machine: c.turn.Trust.NameOf(op.Register.Executor), Register: *op.Register,
		}
		i, _ := slices.BinarySearchFunc(r.list, h, func(a, b *Happened) int {
			if a.HLC <= b.HLC {
				return -1
			}
			return 1
		})
		r.list = slices.Insert(r.list, i, h)
	}
	if len(r.list) > maxEvents+maxEvents/8 { // not each time, since it moves the whole list
		r.list = slices.Delete(r.list, 0, len(r.list)-maxEvents)
	}
}

// Recent returns the objects with results among the latest.
func (c *Replica) Recent() map[crdt.Ref]bool {
	objects := map[crdt.Ref]bool{}
	var last api.Key // results of one object tend to be adjacent
	for _, h := range c.journal.recent.list {
		if h.Key != last {
			objects[crdt.Ref(h.Key)] = true
			last = h.Key
		}
	}
	return objects
}

// Events returns the results that arrived after the one with the given number, ordered by their
// clocks, and the latest number.
func (r Reader) Events(after uint64) (list []Happened, latest uint64) {
	if after == 0 {
		list = slices.Grow(list, len(r.c.journal.recent.list))
	}
	for _, h := range r.c.journal.recent.list {
		if h.Arrived > after {
			list = append(list, *h)
		}
	}
	return list, r.c.journal.recent.arrived
}
