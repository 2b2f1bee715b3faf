package volumes

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// holding returns a store that is the home of a volume, the log's view of it, and its directory.
func holding(t *testing.T) (*Store, *Known, string) {
	k := &Known{Live: &volume.State{Volume: host.Volume{Key: volume.Key("default", "db"), ID: "id"}}}
	s := &Store{Dir: t.TempDir(), Known: func(context.Context, api.Key) Known { return *k }}
	var err error
	if k.Live.Claim, err = s.Hold(t.Context(), k.Live.Volume, host.Hold{Machine: "m1", From: host.FromEmpty}); err != nil {
		t.Fatal(err)
	}
	return s, k, s.List(t.Context(), nil)[0].Dir
}

func TestOnlyDeletedDataExpires(t *testing.T) {
	for name, change := range map[string]func(*Known){
		"deleted":                 func(k *Known) { *k = Known{Deleted: "id"} },
		"unknown to the log":      func(k *Known) { *k = Known{} },
		"lost its name":           func(k *Known) { k.Live.ID, k.Surplus = "other", true },
		"claimed by another home": func(k *Known) { k.Live.Claim, k.Surplus = host.Claim{Machine: "m2", Term: 1, Generation: 2}, true },
	} {
		s, k, dir := holding(t)
		change(k)
		for _, passed := range []time.Duration{volume.Kept - time.Minute, time.Minute} {
			err := s.Tidy(t.Context(), passed)
			if _, gone := os.Stat(dir); err != nil || (gone != nil) != (name == "deleted" && passed == time.Minute) {
				t.Errorf("%s: %v, %v", name, err, gone)
			}
		}
	}
}

func TestMissingDataIsNotReplaced(t *testing.T) {
	for _, lost := range []string{"", "/default.db/record.json", "/default.db/1/fs/data"} {
		s, k, _ := holding(t)
		os.RemoveAll(s.Dir + lost)
		_, held := s.Hold(t.Context(), k.Live.Volume, host.Hold{Machine: "m1"})
		if _, used := s.Use(t.Context(), "pod", k.Live.Key, k.Live.Version()); held == nil || used == nil {
			t.Errorf("without %q: %v, %v", lost, held, used)
		}
	}
}

func TestPodSpoilsTheLastRound(t *testing.T) {
	s, k, _ := holding(t)
	r, _ := s.name(k.Live.Key).read()
	_, round, err := r.Begin(k.Live.Volume, host.Send{Purpose: host.SendLast})
	_, used := r.Use("pod", k.Live.Version())
	r.Release(func(string, *record.Data) bool { return true })
	if _, given := r.Give(k.Live.Volume, round, "m2", time.Time{}); err != nil || used != nil || !errors.Is(given, record.ErrInUse) {
		t.Error(err, used, given)
	}
}

func TestOnlyTheHomeMaySend(t *testing.T) {
	s, k, _ := holding(t)
	k.Wanted, k.Home = true, crdt.MachineID{1}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if s.authorize(ctx, k.Home, &round{Volume: k.Live.Volume}) != nil || s.authorize(ctx, crdt.MachineID{2}, &round{Volume: k.Live.Volume}) == nil {
		t.Fail()
	}
}

func TestOldCopyNeedsAPerson(t *testing.T) {
	r, v := &record.Record{}, host.Volume{ID: "id", Claim: host.Claim{Machine: "m1"}}
	d := r.Add(v.ID, record.Copy)
	d.Time = time.Unix(0, 0)
	_, failover := r.Hold(v, host.Hold{Machine: "m2", From: host.FromCopy, Silent: d.Time.Add(time.Hour), MaxLoss: time.Minute})
	if _, chosen := r.Hold(v, host.Hold{Machine: "m2", From: d.Name}); failover == nil || chosen != nil {
		t.Error(failover, chosen)
	}
}

func TestNoMoveBeginsUnderAnUnknownPod(t *testing.T) {
	s, k, _ := holding(t)
	_, used := s.Use(t.Context(), "pod", k.Live.Key, k.Live.Version())
	if _, err := s.Send(t.Context(), k.Live.Volume, host.Send{Pods: []string{"other"}}); used != nil || api.CodeOf(err) != api.VolumeUnplaced {
		t.Error(used, err)
	}
}
