//go:build system

package soak

import (
	"strconv"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/sim/lab"
)

// A peer that is killed during writes still has all acknowledged writes after its restart.
func TestKilledWriters(t *testing.T) {
	f, random, n := need(t), draws(t), rounds(t, 6)
	var writers []*writer
	for m := 1; m <= machines; m++ {
		for i := range 2 {
			writers = append(writers, newWriter(t, f, m, i))
		}
	}
	for round := range n {
		victim := 1 + random.IntN(machines)
		var busy sync.WaitGroup
		for _, w := range writers {
			if w.machine == victim {
				busy.Go(func() { w.write(t.Context()) })
			}
		}
		pause(t, time.Duration(random.IntN(300))*time.Millisecond)
		if err := f.lab.KillPeer(victim); err != nil {
			t.Fatal(err)
		}
		busy.Wait()
		if err := f.run("lab", "start", "--name", labName, strconv.Itoa(victim)); err != nil {
			t.Fatal(err)
		}
		for _, w := range writers {
			if w.machine == victim {
				w.check(t, victim)
			}
		}
		if t.Failed() {
			t.Fatalf("in round %d, at %s", round+1, lab.Name(victim))
		}
		progress(t, round+1, n)
	}
	f.whole(t)
	for _, w := range writers {
		w.check(t, w.machine%machines+1)
	}
	report(t, n, writers)
}

// report logs a summary of a test. It fails the test if there were too few writes.
func report(t *testing.T, rounds int, writers []*writer) {
	t.Helper()
	writes, held := 0, 0
	for _, w := range writers {
		n, h := w.writes()
		writes, held = writes+n, held+h
	}
	if writes < rounds {
		t.Errorf("%d writes in %d rounds: nobody wrote while it mattered", writes, rounds)
	}
	t.Logf("%d rounds, %d writes, %d of them on a second disk when they were acknowledged", rounds, writes, held)
}
