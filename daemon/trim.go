package daemon

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"starling.dev/starling/internal/heap"
	"starling.dev/starling/internal/wake"
)

const (
	// trimEvery is how often a peer checks for unused memory.
	trimEvery = time.Minute
	// trimWorth is how much unused memory is worth a collection, in bytes. A peer that allocates trimBusy bytes
	// within trimEvery is busy, and will soon use the memory again.
	trimWorth = 16 << 20
	trimBusy  = 128 << 20
)

// trimMemory returns memory to the machine after a burst of writes. The Go runtime by itself keeps as much again
// as is in use.
func trimMemory(ctx context.Context) error {
	heap.Pace()
	for before := readUse(); wake.After(ctx, trimEvery); {
		now := readUse()
		if now.wastes(before) {
			debug.FreeOSMemory()
			now = readUse()
		}
		before = now
	}
	return nil
}

// use holds the Go runtime's memory figures, in bytes.
type use struct {
	allocated uint64 // since the start
	used      uint64 // by objects, including garbage
	live      uint64 // part of used, as of the last collection
	free      uint64 // unused, and not returned to the machine
}

// wastes reports whether a collection would return much memory that isn't needed soon.
func (u use) wastes(before use) bool {
	garbage := u.used - min(u.live, u.used)
	return u.allocated-before.allocated < trimBusy && u.free+garbage >= trimWorth
}

func readUse() use {
	samples := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(samples)
	at := func(i int) uint64 { return samples[i].Value.Uint64() }
	return use{allocated: at(0), used: at(1), live: at(2), free: at(3)}
}
