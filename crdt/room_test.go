package crdt

import (
	"runtime"
	"testing"
)

// Most edits wait while a start reads the logs one after the other. That memory is freed afterwards.
func TestWaitingLeavesNoMemory(t *testing.T) {
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	s, before, missing := newState(t, rules()), heap(), ID{1}
	for i := range 30_000 {
		s.Apply(Change{Object: web, Author: "user:alice", Incarnation: missing, Parents: []ID{missing}, Ops: []Op{set("spec.a", "1")}}, ID{2, byte(i), byte(i >> 8)})
	}
	s.Park()
	if !s.Abandon(missing) {
		t.Fatal("nothing waited")
	}
	s.Park()
	if left := heap() - before; left > 1<<20 {
		t.Errorf("%d bytes remain", left)
	}
	runtime.KeepAlive(s)
}
