package identity

import (
	"slices"

	"starling.dev/starling/crdt"
)

// Limits of the records that wait for their parents. Peers send parents first, so that few records
// wait. Beyond the limits the oldest are dropped, and anti-entropy brings them again.
const (
	maxWaiting      = 4096
	maxWaitingBytes = 8 << 20
)

// waiting holds verified records whose parents are missing, oldest first. It is nearly always
// empty, so a linear search is enough.
type waiting struct {
	records []waiter
	bytes   int
}

type waiter struct {
	rec Record
	// missing is one parent that has not arrived.
	missing crdt.ID
}

func (w *waiting) put(rec Record, missing crdt.ID) {
	if slices.ContainsFunc(w.records, func(o waiter) bool { return o.rec.id == rec.id }) {
		return
	}
	w.records = append(w.records, waiter{rec, missing})
	w.bytes += len(rec.raw)
	for len(w.records) > maxWaiting || w.bytes > maxWaitingBytes {
		w.bytes -= len(w.records[0].rec.raw)
		w.records = slices.Delete(w.records, 0, 1)
	}
}

// take removes and returns the records that waited for a parent.
func (w *waiting) take(parent crdt.ID) []Record {
	var out []Record
	w.records = slices.DeleteFunc(w.records, func(o waiter) bool {
		if o.missing != parent {
			return false
		}
		out = append(out, o.rec)
		w.bytes -= len(o.rec.raw)
		return true
	})
	return out
}
