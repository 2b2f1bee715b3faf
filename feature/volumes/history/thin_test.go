package history

import (
	"slices"
	"testing"
	"time"
)

const week = 7 * 24 * time.Hour

var monday = time.Date(2026, 3, 2, 9, 17, 23, 0, time.UTC)

func without(list, surplus []Snapshot) []Snapshot {
	return slices.DeleteFunc(slices.Clone(list), func(s Snapshot) bool { return indexOf(surplus, s.ID) >= 0 })
}

// takenAt returns a snapshot that was current only at one time.
func takenAt(at time.Time, tags ...string) Snapshot {
	return Snapshot{ID: at.Unix(), Time: at, Until: at, Tags: tags}
}

func TestBusyHistoryThinsOutToMinutesHoursAndDays(t *testing.T) {
	var list []Snapshot
	now := monday
	for range 10 * 24 * 60 {
		now = now.Add(61 * time.Second)
		list = append(list, takenAt(now))
		list = without(list, Surplus(list, now, week))
	}

	for _, c := range []struct{ upTo, gap time.Duration }{
		{time.Hour, 61 * time.Second}, {23 * time.Hour, 62 * time.Minute}, {6 * 24 * time.Hour, 25 * time.Hour},
	} {
		for age := time.Second; age < c.upTo; age += 47 * time.Second {
			at := now.Add(-age)
			i := slices.IndexFunc(list, func(s Snapshot) bool { return s.Time.After(at) }) - 1
			if i < 0 || at.Sub(list[i].Time) > c.gap {
				t.Fatalf("no snapshot is within %s before the time %s ago", c.gap, age)
			}
		}
	}
	if len(list) > 60+24+7 || now.Sub(list[0].Time) > week {
		t.Errorf("%d snapshots are left, from %s ago on", len(list), now.Sub(list[0].Time))
	}
}

func TestStateOfAQuietMonthOutlastsTheNextChange(t *testing.T) {
	change := monday.Add(30 * 24 * time.Hour)
	list := []Snapshot{takenAt(monday), takenAt(change)}

	if got := Surplus(list, change.Add(6*24*time.Hour), week); len(got) > 0 {
		t.Errorf("after six days, %v would go", got)
	}
	if got := Surplus(list, change.Add(week), week); indexOf(got, list[0].ID) < 0 {
		t.Errorf("after a week, only %v would go", got)
	}
}

func TestSnapshotBeforeAChangeOutlastsItsHour(t *testing.T) {
	list := []Snapshot{takenAt(monday), takenAt(monday.Add(time.Minute), "deploy"), takenAt(monday.Add(2 * time.Minute))}

	got := Surplus(list, monday.Add(5*time.Hour), week)

	if len(got) != 1 || got[0].ID != list[0].ID {
		t.Errorf("%v would go, want only the first", got)
	}
}

func TestHistoryWithoutALengthKeepsNothing(t *testing.T) {
	list := []Snapshot{takenAt(monday, "deploy"), takenAt(monday.Add(time.Minute))}
	if got := Surplus(list, monday.Add(time.Minute), 0); len(got) != len(list) {
		t.Errorf("only %v would go", got)
	}
}
