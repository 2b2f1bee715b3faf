package volumes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// copyOf gives a store a copy of a volume of m1, which was current at some time.
func copyOf(t *testing.T, s *Store, name string, at time.Time) volume.State {
	t.Helper()
	v := host.Volume{Key: volume.Key("default", name), ID: name, Claim: host.Claim{Machine: "m1", Term: 1, Generation: 1, Leased: true}}
	must(t, s.name(v.Key).update(0, func(r *record.Record) error {
		d, err := r.Accept(v, 1, host.SendCopy)
		r.Complete(d, v, 1, host.SendCopy, at)
		return err
	}))
	return volume.State{Volume: v, Status: api.Fields{"status.machine": api.Str("m2")}}
}

func failover(silent time.Time) host.Hold {
	return host.Hold{Machine: "m2", From: host.FromCopy, Silent: silent, MaxLoss: time.Hour, Fence: 2}
}

func TestReportedLossLastsUntilTheLeaseHasEnded(t *testing.T) {
	s, copied := &Store{Dir: t.TempDir()}, time.Now().Add(-time.Minute)
	v := copyOf(t, s, "db", copied)

	c, err := s.Hold(t.Context(), v.Volume, failover(copied.Add(time.Second)))
	must(t, err)

	var seconds int
	_, loss, _ := strings.Cut(c.Note, "up to ")
	if _, err := fmt.Sscan(loss, &seconds); err != nil || seconds < 60 {
		t.Errorf("the old home may have written for a minute, and the volume %s", c.Note)
	}
}

// leases holds all leases, or none.
type leases struct {
	host.Leases
	held bool
}

func (l leases) Await(_ context.Context, id string) (host.Lease, error) {
	if !l.held {
		return host.Lease{}, errors.New("waits for its lease")
	}
	return host.Lease{ID: id, Held: true}, nil
}

func TestVolumesOfAPodFailOverTogether(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		age             time.Duration
		missing, leased bool
		refusal         string
	}{
		"ready":     {leased: true},
		"too old":   {age: time.Hour, leased: true, refusal: "too much to lose"},
		"missing":   {missing: true, leased: true, refusal: "does not have the data"},
		"its lease": {refusal: "waits for its lease"},
	} {
		s := &Store{Dir: t.TempDir(), Leases: leases{held: c.leased}}
		data, wal := copyOf(t, s, "data", now), copyOf(t, s, "wal", now.Add(-c.age))
		if c.missing {
			wal.ID = "another"
		}
		s.Companions = func(context.Context, api.Key) ([]volume.State, error) { return []volume.State{wal}, nil }

		_, err := s.Hold(t.Context(), data.Volume, failover(now))

		r, _ := s.name(data.Key).read()
		moved := r.Find(data.ID, record.Home) != nil
		if moved != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: the first volume has failed over: %v, %v", name, moved, err)
		}
	}
}
