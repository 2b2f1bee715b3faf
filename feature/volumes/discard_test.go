package volumes

import (
	"context"
	"maps"
	"os"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// continueFrom lets the volume continue from other data, and sets the present data aside.
func continueFrom(t *testing.T, s *Store, k *Known, from string) {
	t.Helper()
	claim, err := s.Hold(t.Context(), k.Live.Volume, host.Hold{Machine: "m1", From: from})
	must(t, err)
	k.Live.Claim = claim
}

// existsAfter tidies a store, and reports whether a directory is still there.
func existsAfter(t *testing.T, s *Store, passed time.Duration, dir string) bool {
	t.Helper()
	must(t, s.Tidy(t.Context(), passed))
	_, err := os.Stat(dir)
	return err == nil
}

func TestDiscardedDataStaysForADay(t *testing.T) {
	s, k, dir := holding(t)
	if s.Discard(t.Context(), k.Live.Key, "1") == nil {
		t.Fatal("the home was discarded")
	}
	continueFrom(t, s, k, host.FromEmpty)
	must(t, s.Discard(t.Context(), k.Live.Key, "1"))

	if !existsAfter(t, s, volume.Kept-time.Minute, dir) || s.List(t.Context(), nil)[0].Role != record.Discarded {
		t.Fatalf("before the end of the day, the data is %+v", s.List(t.Context(), nil))
	}
	if existsAfter(t, s, time.Minute, dir) {
		t.Error("the data has outlived its day")
	}
}

func TestDataThatWasUsedAgainIsNoLongerDiscarded(t *testing.T) {
	s, k, dir := holding(t)
	continueFrom(t, s, k, host.FromEmpty)
	must(t, s.Discard(t.Context(), k.Live.Key, "1"))
	continueFrom(t, s, k, "1")
	continueFrom(t, s, k, host.FromEmpty)

	if !existsAfter(t, s, 10*volume.Kept, dir) {
		t.Error("data that was set aside has expired")
	}
}

func TestErasedDataGoesAtOnce(t *testing.T) {
	s, k, dir := holding(t)
	*k = Known{Deleted: "id", Erased: "id "}
	if existsAfter(t, s, time.Minute, dir) {
		t.Error("the data of an erased volume is kept")
	}
}

func TestAnEvictedSnapshotStaysForADayIfThereIsRoom(t *testing.T) {
	for name, bytes := range map[string]int64{"small": 1, "too large for the disk": 1 << 55} {
		s, k, _ := holding(t)
		s.Pause = func(context.Context, string, bool) error { return nil }
		k.Live.Fields = api.Fields{"spec.snapshots.maxAge": api.Duration(time.Hour)}
		taken, err := TakeSnapshot(t.Context(), s, k.Live.Key, "tag")
		must(t, err)
		n := s.name(k.Live.Key)
		must(t, n.update(0, func(r *record.Record) error {
			r.Named(taken.Name).Bytes = bytes
			return nil
		}))

		must(t, s.Tidy(t.Context(), time.Hour))
		dir := string(n.disk(&taken))
		if stays := existsAfter(t, s, volume.Kept-time.Minute, dir); stays != (bytes == 1) {
			t.Errorf("%s: it stays: %t", name, stays)
		}
		if existsAfter(t, s, time.Minute, dir) {
			t.Errorf("%s: it has outlived its day", name)
		}
	}
}

func TestNewBackupsDisplaceNoOldOnesForADay(t *testing.T) {
	now := time.Date(2026, 3, 14, 15, 0, 0, 0, time.UTC)
	times := []time.Time{now.AddDate(0, 0, -3), now.AddDate(0, 0, -2), now.Add(-2 * time.Minute), now.Add(-time.Minute)}

	got := besideRecent(map[string]int64{"last": 2, "daily": 2, "monthly": 2}, times, now.Add(-volume.Kept))
	if want := map[string]int64{"last": 4, "daily": 3, "monthly": 2}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
