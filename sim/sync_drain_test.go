package sim

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/data/pair"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/volumes/record"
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

func TestSyncMovesItsCopyInADrain(t *testing.T) {
	s := newSynced(t, 1)
	pid := s.on(s.home).user().status.PID
	s.write(s.home, drainOf(s.spare))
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
	s.write(s.spare, drainOf(s.home))
	s.wantPair(s.spare, s.third())
}

func TestSyncOnlySwapsTheRolesInADrainIfNoOtherMachineFits(t *testing.T) {
	s := newSynced(t, 1)
	s.write(s.spare, drainOf(s.third()))
	s.write(s.spare, drainOf(s.home))
	s.wantHome(s.spare)
	s.wantPair(s.spare, s.home)

	resume := api.Fields{"lifecycle.target": api.Str(api.TargetReady)}
	s.write(s.spare, peer.Edit{Kind: peer.EditPatch, Key: machineKey(s.third().name), Fields: resume})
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
