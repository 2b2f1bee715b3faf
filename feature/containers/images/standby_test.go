package images

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/internal/syncs"
)

const gib = 1 << 30

// hugeImage takes 60 GiB, and arrives at 1 GiB a second.
const hugeImage = "app@huge"

// standbyMachine has a disk of 100 GiB, which is short below 4. Each other image takes 3 GiB, and arrives in a minute.
type standbyMachine struct {
	mu                     sync.Mutex
	wanted, held, arriving []string
	free                   uint64 // without the images
	huge                   uint64 // bytes of hugeImage that have arrived
	running, fetched       int
	hugeFetches            int
}

func startStandby(t *testing.T, free uint64, wanted ...string) *standbyMachine {
	m := &standbyMachine{free: free, wanted: wanted}
	list := func(context.Context) (refs []string, _ error) {
		m.locked(func() { refs = slices.Clone(m.wanted) })
		return refs, nil
	}
	go func() {
		never := func() <-chan struct{} { return nil }
		cfg := StandbyConfig{Store: m, Wanted: list, Turned: never, Log: slog.New(slog.DiscardHandler)}
		_ = NewStandby(cfg).Run(t.Context()) // it never fails
	}()
	return m
}

func (m *standbyMachine) locked(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do()
}

func (m *standbyMachine) Fetch(ctx context.Context, ref string) error {
	isHeld := false
	m.locked(func() { isHeld = slices.Contains(m.held, ref) })
	if isHeld {
		return nil
	}

	if ref == hugeImage {
		return m.fetchHuge(ctx)
	}

	m.locked(func() { m.running++ })
	defer m.locked(func() { m.running-- })
	if syncs.After(ctx, time.Minute) {
		m.locked(func() { m.held, m.fetched = append(m.held, ref), m.fetched+1 })
	}
	return ctx.Err()
}

func (m *standbyMachine) fetchHuge(ctx context.Context) error {
	m.locked(func() { m.hugeFetches++ })
	for isComplete := false; !isComplete && syncs.After(ctx, time.Second); {
		m.locked(func() {
			m.huge = min(m.huge+gib, 60*gib)
			isComplete = m.huge == 60*gib
		})
	}
	return ctx.Err()
}

func (m *standbyMachine) Arriving() (refs []string) {
	m.locked(func() { refs = m.arriving })
	return refs
}

func (m *standbyMachine) Room(context.Context) (room pressure.Room, _ error) {
	m.locked(func() { room = pressure.Room{Size: 100 * gib, Free: m.free - m.huge - uint64(len(m.held))*3*gib} })
	return room, nil
}

// Evict acts as for pods without a workload, whose images nothing else keeps.
func (m *standbyMachine) Evict(_ context.Context, _, keep []string) error {
	m.locked(func() {
		m.huge = 0
		m.held = slices.DeleteFunc(m.held, func(ref string) bool { return !slices.Contains(keep, ref) })
	})
	return nil
}

// after checks the number of complete fetches, and the images, after some virtual time.
func (m *standbyMachine) after(t *testing.T, d time.Duration, fetched int, held ...string) {
	t.Helper()
	<-time.After(d)
	m.locked(func() {
		if m.fetched != fetched || !slices.Equal(m.held, held) {
			t.Errorf("got %v in %d fetches, want %v in %d", m.held, m.fetched, held, fetched)
		}
	})
}

func TestAStandbyFollowsARollout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startStandby(t, 50*gib, "app@1")
		m.after(t, time.Hour, 1, "app@1")

		m.locked(func() { m.wanted = []string{"app@2"} })
		m.after(t, 2*time.Minute, 2, "app@1", "app@2")
	})
}

func TestAStandbyGivesWayToThePullOfAPod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startStandby(t, 50*gib, "app@1")
		m.after(t, 30*time.Second, 0)

		m.locked(func() { m.arriving = []string{"other:1"} })
		m.after(t, 2*yieldLook, 0)
		m.locked(func() {
			if m.running > 0 {
				t.Error("the fetch goes on beside the pull")
			}
		})
		m.after(t, time.Hour, 0)

		m.locked(func() { m.arriving = nil })
		m.after(t, 2*time.Minute, 1, "app@1")
	})
}

func TestAnImageThatFillsTheDiskIsFetchedAgainOnlyWithMoreRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startStandby(t, 6*gib, "app@1")
		m.after(t, 3*time.Hour, 1)

		m.locked(func() { m.free = 20 * gib })
		m.after(t, 2*time.Minute, 2, "app@1")

		m.locked(func() { m.free = 5 * gib })
		m.after(t, 2*standbyRound, 2)
	})
}

func TestAnOversizedImageStopsNoOtherFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startStandby(t, 50*gib, "app@1", hugeImage, "app@2")
		for range 5 * time.Minute / yieldLook {
			<-time.After(yieldLook)
			if room, _ := m.Room(t.Context()); isShort(room) {
				t.Fatalf("the fetches leave only %d GiB", room.Free/gib)
			}
		}

		m.after(t, 3*time.Hour, 2, "app@1", "app@2")
		m.locked(func() {
			if m.hugeFetches != 1 || m.huge != 0 {
				t.Errorf("the oversized image has %d GiB after %d fetches, want 0 after 1", m.huge/gib, m.hugeFetches)
			}
			m.free = 100 * gib
		})

		m.after(t, 2*time.Minute, 2, "app@1", "app@2")
		m.locked(func() {
			if m.huge != 60*gib {
				t.Errorf("with enough room, the large image has %d GiB, want all 60", m.huge/gib)
			}
		})
	})
}

func TestAnImageIsNotBlamedForTheWritesOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startStandby(t, 90*gib, "app@1")
		m.after(t, 30*time.Second, 0)
		m.locked(func() { m.free = 3 * gib })
		m.after(t, time.Hour, 0)

		m.locked(func() { m.free = 20 * gib })
		m.after(t, 2*time.Minute, 1, "app@1")
	})
}

func TestOneStalledLookDelaysNoFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &standbyMachine{free: 50 * gib}
		hasStalled := false
		wanted := func(ctx context.Context) ([]string, error) {
			if hasStalled {
				return []string{"app@1"}, nil
			}
			hasStalled = true
			syncs.After(ctx, 10*time.Second)
			return nil, nil
		}
		never := func() <-chan struct{} { return nil }
		standby := NewStandby(StandbyConfig{Store: m, Wanted: wanted, Turned: never, Log: slog.New(slog.DiscardHandler)})
		go func() { _ = standby.Run(t.Context()) }() // it never fails

		m.after(t, 2*time.Minute, 1, "app@1")
	})
}
