package sim

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// third returns the machine that had no disk of the volume at first.
func (s synced) third() *machine {
	return s.machines[slices.IndexFunc(s.machines, func(m *machine) bool { return m != s.home && m != s.spare })]
}

// wantPair checks where the volume and its copy come to be in sync.
func (s synced) wantPair(home, partner *machine) {
	s.t.Helper()
	s.runFor(time.Minute)
	gotHome, gotPartner := s.awaitSync(), volume.Partner(s.volume())
	chosen := s.volume().Status.Strings("status.copies")
	if gotHome != home || gotPartner != partner.name || !slices.Equal(chosen, []string{partner.name}) {
		s.t.Fatalf("the volume is on %s, and its copy on %s, for %v; want %s and %s", gotHome.name, gotPartner, chosen, home.name, partner.name)
	}
}

// drain drains a machine, and returns the volume's partner at the moment when that is done, if it is in sync.
func (s synced) drain(m *machine) (partner string) {
	s.t.Helper()
	s.people.write(m, "drain", drainOf(m))
	s.until(10*time.Millisecond, func() bool { return s.isDrained(m) })
	if v := volumeOn(s.machines[1]); v.Status.String("status.loops.volume.sync.state") == host.SyncInSync { // as isDrained sees it
		return volume.Partner(v)
	}
	return ""
}

func TestSyncMovesItsCopyInADrain(t *testing.T) {
	s := newSynced(t, 1)
	pid := s.on(s.home).user().status.PID
	if got := s.drain(s.spare); got != s.third().name {
		t.Errorf("the drain ends with a complete copy on %q; want %s", got, s.third().name)
	}
	s.wantPair(s.home, s.third())
	if s.on(s.home).user().status.PID != pid {
		t.Error("the pod has restarted")
	}

	s.home.cutPower()
	s.until(time.Second, func() bool { return s.volume().Home() == s.third().name && s.writes() })
	if s.violation != nil {
		t.Error(s.violation)
	}
}

func TestSyncLeavesADrainedHomeWithBothDisks(t *testing.T) {
	s := newSynced(t, 1)
	if got := s.drain(s.home); got != s.third().name {
		t.Errorf("the drain ends with a complete copy on %q; want %s", got, s.third().name)
	}
	s.wantPair(s.spare, s.third())
}

func TestSyncOnlySwapsTheRolesInADrainIfNoOtherMachineFits(t *testing.T) {
	s := newSynced(t, 1)
	s.write(s.spare, drainOf(s.third()))
	s.write(s.spare, drainOf(s.home))
	s.wantHome(s.spare)
	s.wantPair(s.spare, s.home)
	s.wantDrained(s.home)

	s.write(s.spare, resumeOf(s.third()))
	s.wantPair(s.spare, s.third())
}

// roomless is the storage of a machine that has no room for another image.
type roomless struct{ pair.Records }

func (roomless) AddImage(api.Key, pair.Layout, func(*record.Record) error) error {
	return api.Errorf(api.DiskFull, "the disk is full")
}

func TestSyncKeepsItsCopyInADrainIfTheOtherMachineIsFull(t *testing.T) {
	s := newSynced(t, 1)
	node := s.third().host.sync.node
	node.Records = roomless{node.Records}
	s.write(s.home, drainOf(s.spare))
	s.wantPair(s.home, s.spare)
	s.wantHome(s.home)
	s.wantDrained(s.spare)
}

func TestSyncReturnsToItsDrainedCopyIfTheOtherMachineCannotConnect(t *testing.T) {
	s := newSynced(t, 1)
	node, attempts := s.home.host.sync.node, 0
	call := node.Call
	node.Call = func(ctx context.Context, machine string, r pair.Request) (pair.Reply, error) {
		if machine == s.third().name && r.Op == pair.Connect {
			attempts++
			return pair.Reply{}, errors.New("no tunnel")
		}
		return call(ctx, machine, r)
	}

	s.drain(s.spare)
	s.wantPair(s.home, s.spare)
	s.runFor(5 * time.Minute)
	why := s.why(s.home, s.volume().Key.String())
	if attempts != 1 || !strings.Contains(why, "its copy stays on the drained "+s.spare.name) {
		t.Errorf("after %d attempts, want 1, why says:\n%s", attempts, why)
	}

	node.Call = call
	s.write(s.spare, resumeOf(s.spare))
	s.drain(s.spare)
	s.wantPair(s.home, s.third())
}

func TestSyncReturnsToItsDrainedCopyIfTheOtherMachineIsLostMeanwhile(t *testing.T) {
	s := newSynced(t, 1)
	s.people.write(s.home, "drain", drainOf(s.spare))
	s.until(10*time.Millisecond, func() bool { return s.register().Partner.Machine == s.third().name })
	s.third().cutPower()
	s.runFor(time.Minute)
	s.wantPair(s.home, s.spare)
}

func TestSyncFailsOverToADrainedCopy(t *testing.T) {
	s := newSynced(t, 1)
	s.home.cutPower()
	s.write(s.spare, drainOf(s.spare))
	s.until(time.Second, func() bool { return s.volume().Home() != s.home.name && s.writes() })
	if s.violation != nil {
		t.Error(s.violation)
	}
}
