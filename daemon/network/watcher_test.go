package network

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/gossip"
)

// A member whose peer stops answering is lost within seconds, and found at its first
// answer. A member that is no longer watched gets no more probes.
func TestWatcherLosesWhoDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id := crdt.MachineID{1}
		var mute atomic.Bool
		var asked, told atomic.Int64
		w := newWatcher(func(ctx context.Context, _ crdt.MachineID) error {
			asked.Add(1)
			if !mute.Load() {
				return nil
			}
			wait, cancel := context.WithTimeout(ctx, gossip.LAN().ProbeTimeout)
			defer cancel()
			<-wait.Done()
			return errors.New("no answer")
		}, nil, func() { told.Add(1) })
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- w.Run(ctx) }()
		after := func(d time.Duration, lost bool, news int64) {
			t.Helper()
			<-time.After(d)
			synctest.Wait()
			if w.Lost(id) != lost || told.Load() != news {
				t.Fatalf("lost: %v, told %d times; want %v, %d", w.Lost(id), told.Load(), lost, news)
			}
		}
		w.Watch(map[crdt.MachineID]pace{id: closely})
		after(time.Minute, false, 0)
		mute.Store(true)
		after(1500*time.Millisecond, false, 0) // a few lost packets don't matter
		mute.Store(false)
		after(time.Second, false, 0)
		mute.Store(true)
		after(2600*time.Millisecond, true, 1)
		after(time.Minute, true, 1)
		mute.Store(false)
		after(watchEvery, false, 2)
		w.Watch(nil)
		before := asked.Load()
		after(time.Minute, false, 2)
		if asked.Load() != before {
			t.Error("a member that nobody watches is asked")
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// A slower pace saves probes, and other traffic saves all of them. A failure is noticed as soon, whenever it happens.
func TestLooseWatchIsCheapAndAsQuick(t *testing.T) {
	const timeout, limit = 750 * time.Millisecond, 2750 * time.Millisecond
	for offset := range 10 {
		synctest.Test(t, func(t *testing.T) {
			id := crdt.MachineID{1}
			var mute, chatty atomic.Bool
			var asked, heard atomic.Uint64
			w := newWatcher(func(context.Context, crdt.MachineID) error {
				asked.Add(1)
				if !mute.Load() {
					return nil
				}
				<-time.After(timeout)
				return errors.New("no answer")
			}, func(crdt.MachineID) uint64 {
				if chatty.Load() {
					heard.Add(1)
				}
				return heard.Load()
			}, func() {})
			var running sync.WaitGroup
			ctx, cancel := context.WithCancel(t.Context())
			defer running.Wait()
			defer cancel()
			running.Go(func() { _ = w.Run(ctx) })
			w.Watch(map[crdt.MachineID]pace{id: loosely})

			<-time.After(time.Minute + time.Millisecond)
			if n := asked.Swap(0); n != 60 {
				t.Errorf("%d probes in a quiet minute", n)
			}
			chatty.Store(true)
			<-time.After(time.Minute)
			if n := asked.Load(); n != 0 {
				t.Errorf("%d probes in a minute with traffic", n)
			}

			chatty.Store(false)
			<-time.After(time.Duration(offset) * 130 * time.Millisecond)
			mute.Store(true)
			<-time.After(time.Second)
			if w.Lost(id) {
				t.Error("it is lost after a second")
			}
			<-time.After(limit - time.Second)
			if !w.Lost(id) {
				t.Errorf("it is not lost after %v", limit)
			}
		})
	}
}

func TestLossIsToldOnlyWhileMostMembersAnswer(t *testing.T) {
	for mute, want := range map[byte]int{1: 1, fewOverdue: fewOverdue, fewOverdue + 1: 0} {
		w, _, told := withNeighbours()
		probeWhile(w, func(member byte) bool { return member < mute })
		if len(told) != want {
			t.Errorf("of %d mute members, %d were told; want %d", mute, len(told), want)
		}
	}
}

// withNeighbours returns a watcher of the members 0 to 15, their paces, and the losses that it tells.
func withNeighbours() (*watcher, map[crdt.MachineID]pace, map[byte]int) {
	w, paces, told := newWatcher(nil, nil, func() {}), map[crdt.MachineID]pace{}, map[byte]int{}
	w.onLost = func(id crdt.MachineID) { told[id[0]]++ }
	for n := range byte(16) {
		paces[crdt.MachineID{n}] = loosely
	}
	w.Watch(paces)
	return w, paces, told
}

// probeWhile lets enough ticks pass to lose the mute members.
func probeWhile(w *watcher, mute func(member byte) bool) {
	for range 2 * watchMissed {
		tick, due, _ := w.advance()
		for _, id := range due {
			w.note(id, tick, !mute(id[0]))
		}
	}
}

// When a rack fails, a machine hears of many losses. They are no sign that it is overloaded, so it passes them on.
func TestManyLossesArePassedOn(t *testing.T) {
	const first, count = 100, 3 * fewOverdue
	w, paces, told := withNeighbours()
	for n := range byte(count) {
		w.Suspect(crdt.MachineID{first + n})
		paces[crdt.MachineID{first + n}] = closely
	}
	w.Watch(paces)

	probeWhile(w, func(member byte) bool { return member == 0 || member >= first })
	if len(told) != count+1 {
		t.Errorf("of %d suspects and one neighbour, it told %v", count, told)
	}
}

func TestLossIsToldOnceTheOverloadIsOver(t *testing.T) {
	w, _, told := withNeighbours()
	probeWhile(w, func(byte) bool { return true })
	probeWhile(w, func(member byte) bool { return member == 0 })
	if told[0] != 1 || len(told) != 1 {
		t.Errorf("it told %v; want the member that stays mute, once", told)
	}
}

// The neighbours change every few minutes. One that is lost must not get requests again for that.
func TestLostNeighbourStaysWatched(t *testing.T) {
	w, _, _ := withNeighbours()
	lost := crdt.MachineID{0}
	matter := map[crdt.MachineID]bool{lost: true, {1}: true}

	probeWhile(w, func(member byte) bool { return member == 0 })
	if got := w.Suspects(matter); len(got) != 1 || got[0] != lost {
		t.Errorf("while it is lost, the suspects are %v", got)
	}
	if got := w.Suspects(nil); len(got) != 0 {
		t.Errorf("when membership has decided, the suspects are %v", got)
	}
	probeWhile(w, func(byte) bool { return false })
	if got := w.Suspects(matter); len(got) != 0 {
		t.Errorf("after its answer, the suspects are %v", got)
	}
}
