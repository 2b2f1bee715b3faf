package volumes

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

func TestSnapshotsAreBoundedByCountAndAge(t *testing.T) {
	s, k, _ := holding(t)
	s.Pause = func(context.Context, string, bool) error { return nil }
	k.Live.Fields = api.Fields{"spec.snapshots.keep": "2", "spec.snapshots.maxAge": api.Duration(2 * time.Hour)}
	want := func(after time.Duration, tags ...string) {
		t.Helper()
		must(t, s.Tidy(t.Context(), after))
		var got []string
		for _, item := range s.List(t.Context(), nil) {
			if item.Role == record.Snapshot {
				got = append(got, item.Tag)
			}
		}
		if !slices.Equal(got, tags) {
			t.Errorf("the snapshots are %v, want %v", got, tags)
		}
	}

	for i := range 4 {
		_, err := TakeSnapshot(t.Context(), s, k.Live.Key, fmt.Sprint(i))
		must(t, err)
	}
	want(0, "1", "2", "3") // the last one's change may yet fail
	k.Live.Fields[volume.FieldSnapshot] = volume.Snapshot{Request: volume.Request{Machine: "m1", From: host.FromSnapshot + "3"}}.Value()
	want(time.Hour, "2", "3")
	oldest := s.List(t.Context(), nil)[3] // after the home, and two that are discarded
	if cost, err := SnapshotCost(t.Context(), s, k.Live.Key); oldest.Tag != "2" || cost.Evicts != oldest.Name {
		t.Errorf("the next one is said to evict %q, %v; want %+v", cost.Evicts, err, oldest)
	}

	live := k.Live
	*k = Known{}
	want(1000*time.Hour, "2", "3")

	k.Live, live.Request = live, volume.Request{Machine: "m1", From: host.FromSnapshot + "2"}
	want(2*time.Hour, "2")
}

func TestTheSnapshotOfAnUpdateEndsWithTheHistory(t *testing.T) {
	for _, c := range []struct {
		tag, field, value string
		stays             bool
	}{
		{tag: record.UpdateTag + "1"},
		{tag: record.UpdateTag + "1" + host.RetryTag},
		{tag: "ADA", stays: true},
		{record.UpdateTag + "1", "spec.snapshots.always", api.Bool(true), true},
		{record.UpdateTag + "1", "spec.snapshots.maxAge", api.Duration(48 * time.Hour), true},
	} {
		s, k, _ := holding(t)
		s.Pause = func(context.Context, string, bool) error { return nil }
		k.Live.Fields = api.Fields{"spec.history": api.Duration(0), c.field: c.value}
		taken, err := TakeSnapshot(t.Context(), s, k.Live.Key, c.tag)
		must(t, err)

		must(t, s.Tidy(t.Context(), time.Hour))
		if stays := existsAfter(t, s, volume.Kept, string(s.name(k.Live.Key).disk(&taken))); stays != c.stays {
			t.Errorf("%+v: it stays: %t", c, stays)
		}
	}
}

func TestUpdatesAndRetriesEvictNoSnapshotOfAPerson(t *testing.T) {
	s, k, _ := holding(t)
	s.Pause = func(context.Context, string, bool) error { return nil }
	k.Live.Fields = api.Fields{"spec.snapshots.keep": "1"}
	for _, tag := range []string{"ADA", record.UpdateTag + "1", record.UpdateTag + "2", "3" + host.RetryTag, "4" + host.RetryTag} {
		kept, err := TakeSnapshot(t.Context(), s, k.Live.Key, tag)
		must(t, err)
		k.Live.Fields[volume.FieldSnapshot] = volume.Snapshot{Request: volume.Request{Machine: "m1", From: kept.From()}}.Value()
	}

	must(t, s.Tidy(t.Context(), 0))
	left := slices.DeleteFunc(s.List(t.Context(), nil), func(i Item) bool { return i.Role != record.Snapshot })
	if len(left) != 3 || left[0].Tag != "ADA" || left[1].Tag != record.UpdateTag+"2" {
		t.Errorf("left: %+v", left)
	}
}
