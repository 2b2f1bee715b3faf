package gcpace

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	// trimEvery is how often a process checks for unused memory.
	trimEvery = 5 * time.Second
	// trimWorth is how much unused memory is worth a collection, in bytes. A large heap takes longer to collect, so
	// it must also be the part trimPart of the live memory.
	trimWorth = 4 << 20
	trimPart  = 4
	// A process that allocates trimBusy bytes within trimEvery is busy, and will soon use the memory again.
	trimBusy = 8 << 20
)

// Trim returns memory to the machine after each burst of work, until ctx ends. The Go runtime by itself keeps as much again
// as is in use.
func Trim(ctx context.Context) {
	burst := true
	for before := readUse(); syncs.Tick(ctx, trimEvery); {
		now := readUse()
		burst = burst || now.busySince(before)
		if now.wastes(before) {
			if burst {
				runtime.GC() // a sync.Pool keeps its buffers through one collection
			}
			debug.FreeOSMemory()
			now, burst = readUse(), false
		}
		before = now
	}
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
	return !u.busySince(before) && u.free+garbage >= max(trimWorth, u.live/trimPart)
}

func (u use) busySince(before use) bool { return u.allocated-before.allocated >= trimBusy }

func readUse() use {
	samples := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(samples)
	at := func(i int) uint64 { return samples[i].Value.Uint64() }
	return use{allocated: at(0), used: at(1), live: at(2), free: at(3)}
}
