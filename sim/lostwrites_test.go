package sim

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/daemon/placed"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// writesLost returns the problem of the loss of a machine's writes to a generation of the data.
func writesLost(m *machine, generation int) string {
	return fmt.Sprintf("warning volume/data:WritesLost:%s-%d 0", m.name, generation)
}

// withLostWrites returns a cluster whose volume has failed over from a machine without power.
func withLostWrites(t *testing.T) (s scenario, old *machine) {
	s = newScenario(t, 3, failing+appWith(mounting))
	old = s.hosts()[0]
	old.cutPower()
	s.wantFailoversAfter(2*time.Minute, 1)
	return s, old
}

// accept does what `peer volume accept` does.
func (s scenario) accept(at *machine) {
	v := volumeOn(at)
	s.write(at, patch(v.Key, volume.FieldAccepted, v.Accept()))
	s.runFor(5 * time.Second)
}

func TestLostWritesAreAProblemUntilAPersonAcceptsThem(t *testing.T) {
	s, old := withLostWrites(t)
	old.start()
	s.runFor(2 * time.Minute)
	s.wantProblems("after the old home has returned", writesLost(old, 1))

	v := volumeOn(old)
	aside := finding.Finding{
		Object: v.Key, Code: "DataSetAside", Layer: finding.Fact, Machine: old.name,
		Details: finding.Details{Data: old.name + "/1", Version: v.Undecided()[0].Version()},
	}
	says(t, s.why(old, "deployment/app", aside), "warning WritesLost", "peer volume recover volume/data "+old.name+"/1 --as",
		"!DataSetAside")

	s.write(old, patch(v.Key, volume.FieldRequest, v.Ask(volume.Request{Machine: old.name})))
	s.wantPodsOn(1, old)
	s.runFor(time.Minute)
	s.wantProblems("after a move", writesLost(old, 1))

	s.accept(old)
	s.wantProblems("after the decision")

	old.cutPower()
	s.wantFailoversAfter(2*time.Minute, 2)
	says(t, s.why(s.other(old), "volume/data"), "warning WritesLost")
}

func TestLostWritesCanBeAcceptedWithoutTheOldHome(t *testing.T) {
	s, old := withLostWrites(t)
	other := s.other(old)
	says(t, s.why(other, "volume/data"), "warning WritesLost", "on the disk of "+old.name, "peer volume accept volume/data")
	s.accept(other)
	says(t, s.why(other, "volume/data"), "!WritesLost", "notice DataReplaced")
}

func TestGoingBackToTheOldDataEndsTheWarning(t *testing.T) {
	s, old := withLostWrites(t)
	old.start()
	s.runFor(time.Minute)
	v := volumeOn(old)
	s.write(old, patch(v.Key, volume.FieldRequest, v.Ask(volume.Request{Machine: old.name, From: "1"})))
	s.runFor(2 * time.Minute)
	s.wantProblems("after the recovery")
}

func TestASecondLossIsAProblemBesideTheFirst(t *testing.T) {
	s, first := withLostWrites(t)
	first.start()
	s.runFor(2 * time.Minute)
	second, version := s.hosts()[0], volumeOn(first).Version()
	second.cutPower()
	s.wantFailoversAfter(2*time.Minute, 2)
	second.start()
	s.runFor(2 * time.Minute)

	both := []string{writesLost(first, 1), writesLost(second, 2)}
	s.wantProblems("after two failovers", both...)
	says(t, s.why(first, "deployment/app"), "failed over from "+first.name, "failed over from "+second.name, "all 2 losses")

	s.request(first, volume.Request{Machine: second.name, From: host.FromVersion + version})
	s.runFor(2 * time.Minute)
	s.wantProblems("with the data from between them", both[0])
}

func TestUndoingADeletionDecidesNoLoss(t *testing.T) {
	s, old := withLostWrites(t)
	old.start()
	s.runFor(2 * time.Minute)
	s.write(old, peer.Edit{Kind: peer.EditDelete, Key: appKey})
	deleteAndUndo := func() {
		v := volumeOn(old)
		s.write(old, peer.Edit{Kind: peer.EditDelete, Key: v.Key})
		s.runFor(time.Minute)
		s.undoLast(v.Key)
		s.runFor(2 * time.Minute)
		if back := volumeOn(old); back.ID == v.ID || back.Claim.Generation <= v.Claim.Generation {
			t.Errorf("%s has come back as %s", v.Version(), back.Version())
		}
	}

	first := volumeOn(old).ID
	deleteAndUndo()
	second := volumeOn(old).ID
	s.wantProblems("before a decision", writesLost(old, 1))
	s.accept(old)
	deleteAndUndo()
	s.wantProblems("after it")
	if got := placed.KnownVolume(old.core, volumeOn(old).Key).Former; got != first+" "+second {
		t.Errorf("its former IDs are %q, want %s and %s", got, first, second)
	}
}

func TestDataOnOneDiskIsOnlyANotice(t *testing.T) {
	s := newScenario(t, 3, "{kind: Volume, name: data, spec: {type: directory}}\n---\n"+appWith(mounting))
	says(t, s.why(s.machines[0], "deployment/app"), "notice NoCopyOrBackup")
	s.wantProblems("without a copy")

	s.apply(s.machines[0], failing)
	s.runFor(time.Minute)
	says(t, s.why(s.machines[0], "deployment/app"), "!NoCopyOrBackup")
}

func TestAnImageVolumeHasTheNoticeOnlyOnceItHasFiles(t *testing.T) {
	s := allOnFirst(t, appWith(withImageVolume))
	s.runFor(time.Minute)
	says(t, s.why(s.machines[0], imageVolumeKey.String()), "!NoCopyOrBackup")
	says(t, s.why(s.machines[0], "deployment/app"), "!NoCopyOrBackup")

	s.writeImageData()
	says(t, s.why(s.machines[0], imageVolumeKey.String()), "notice NoCopyOrBackup")
	says(t, s.why(s.machines[0], "deployment/app"), "notice NoCopyOrBackup")
	says(t, s.why(s.machines[0], s.pods("default")[0].Key.String()), "notice NoCopyOrBackup")
}
