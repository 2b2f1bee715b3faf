package store

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
)

// The compactors start when tables pile up, stop when they are done, and no value is lost on the way.
func TestCompactorsRunOnlyWhileTheyHaveWork(t *testing.T) {
	s, err := Open(testConfig(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	running := func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.compactors.running
	}
	value := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, 200<<10) }

	written := 0
	for round := range 2 {
		if running() {
			t.Fatalf("round %d: they run without work", round)
		}
		for began := written; !running(); written++ {
			if (written-began)*len(value(0)) > 3*compactAt*memTableSize {
				t.Fatalf("round %d: they don't start: %+v", round, s.db.Levels())
			}
			if err := s.Commit(crdt.Commit{Local: []crdt.LocalWrite{{Key: fmt.Sprint("k", written), Value: value(written)}}}); err != nil {
				t.Fatal(err)
			}
		}
		for tries := 0; running() && tries < 3000; tries++ {
			syncs.After(t.Context(), 10*time.Millisecond)
			s.compactors.rest()
		}
	}

	if tables := s.db.Levels()[0].NumTables; running() || tables > compactAt {
		t.Errorf("they run: %v; level 0 has %d tables", running(), tables)
	}
	for n := range written {
		if got, err := s.Get(fmt.Sprint("k", n)); err != nil || !bytes.Equal(got, value(n)) {
			t.Fatalf("value %d has %d bytes: %v", n, len(got), err)
		}
	}
}
