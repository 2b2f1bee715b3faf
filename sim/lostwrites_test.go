package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/volume"
)

const writesLost = "warning volume/data:WritesLost 0"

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
	s.write(at, patch(v.Key, volume.FieldAccepted, api.Str(v.Claim.Loss.Version(v.ID))))
	s.runFor(5 * time.Second)
}

func TestLostWritesAreAProblemUntilAPersonAcceptsThem(t *testing.T) {
	s, old := withLostWrites(t)
	old.start()
	s.runFor(2 * time.Minute)
	s.wantProblems("after the old home has returned", writesLost)

	v := volumeOn(old)
	aside := finding.Finding{
		Object: v.Key, Code: "DataSetAside", Layer: finding.Fact, Machine: old.name,
		Details: finding.Details{Data: old.name + "/1", Version: v.Claim.Loss.Version(v.ID)},
	}
	says(t, s.why(old, "deployment/app", aside), "warning WritesLost", "peer volume recover volume/data "+old.name+"/1 --as")

	s.write(old, patch(v.Key, volume.FieldRequest, v.Ask(volume.Request{Machine: old.name})))
	s.wantPodsOn(1, old)
	s.runFor(time.Minute)
	s.wantProblems("after a move", writesLost)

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

	s.writeImageData()
	says(t, s.why(s.machines[0], imageVolumeKey.String()), "notice NoCopyOrBackup")
}
