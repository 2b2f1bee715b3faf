package gcpace

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// busy is the allocation rate of a process under load, in bytes per second. It is above that of a peer which starts
	// containers: objects that outlive a large heap are scattered over it, and keep much of it from being returned.
	busy = 96 << 20
	// small is how large a heap may always become between two collections under load, in bytes. But it may not
	// grow by more than most percent of what is in use.
	small = 128 << 20
	most  = 400
	// usual is the runtime's default. It applies to larger heaps, and without load.
	usual = 100
)

// percent returns how much may be allocated before the next collection, in percent of the live bytes, at an
// allocation rate in bytes per second.
func percent(live, rate uint64) int {
	if rate < busy {
		return usual
	}
	return int(min(max((small-min(live, small))*100/max(live, 1), usual), most))
}

// state is the state at a collection.
type state struct {
	at      time.Time
	allocs  uint64 // bytes since the process started
	percent int
}

// Pace adapts the pace of collections after each collection, for the life of the process. It does nothing if
// GOGC is set.
func Pace() {
	if os.Getenv("GOGC") == "" {
		state{at: time.Now(), allocs: read()[0].Value.Uint64(), percent: usual}.await()
	}
}

// await makes the next collection call look. That collection frees the object that await creates.
func (s state) await() { runtime.AddCleanup(new([16]byte), state.look, s) }

// look sets a new pace if it has changed.
func (s state) look() {
	found := read()
	now := state{at: time.Now(), allocs: found[0].Value.Uint64()}
	rate := float64(now.allocs-s.allocs) / max(now.at.Sub(s.at).Seconds(), 0.1) // two collections in a row are no load
	now.percent = percent(found[1].Value.Uint64(), uint64(rate))
	if now.percent != s.percent { // setting it stops all goroutines
		debug.SetGCPercent(now.percent)
	}
	now.await()
}

func read() []metrics.Sample {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	return samples
}
