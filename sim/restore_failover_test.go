package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// askRestore takes a snapshot on the home, and returns it with the edits of a rollback to it.
func (s scenario) askRestore(home *machine) (volume.Request, []peer.Edit) {
	v := volumeOn(home)
	if _, err := home.host.volumes.TakeSnapshot(v.Volume, "tag", home.clock()); err != nil {
		s.t.Fatal(err)
	}
	data := volume.Request{Machine: home.name, From: host.FromSnapshot + "tag"}
	point := rollback.Point{
		Snapshots: []rollback.Snapshot{{Volume: v.Key, Snapshot: volume.Snapshot{Request: data}}}, Halts: []api.Key{appKey},
	}
	restore, fault := rollback.WithData(home.core, point, "id", home.clock())
	if fault != nil {
		s.t.Fatal(fault)
	}
	return data, restore.Edits
}

func TestAFailoverCompletesNoRollbackWithData(t *testing.T) {
	s := newScenario(t, 3, failing+appWith(mounting))
	home := s.hosts()[0]
	data, edits := s.askRestore(home)
	mend := s.net.block(map[int]bool{home.index: true}, false)
	s.runFor(15 * time.Second) // until its lease has ended
	s.write(home, edits...)
	s.wantFailoversAfter(2*time.Minute, 1)

	mend()
	s.runFor(time.Minute)
	if v := volumeOn(home); !v.RestoreOvertaken() || len(s.hosts()) > 0 {
		t.Fatalf("%d pods run, with the claim %+v; want none, and an overtaken restore", len(s.hosts()), v.Claim)
	}
	says(t, s.why(home, "volume/data"), "has the newer data", "peer volume recover volume/data")

	s.request(home, data)
	s.runFor(time.Minute)
	s.wantPodsOn(1, home)
}

func TestAFailoverAfterARollbackWithDataStopsNoPod(t *testing.T) {
	s := newScenario(t, 3, failing+appWith(mounting))
	home := s.hosts()[0]
	_, edits := s.askRestore(home)
	s.write(home, edits...)
	s.runFor(time.Minute)
	s.wantPodsOn(1, home)

	home.cutPower()
	s.wantFailoversAfter(2*time.Minute, 1)
	if len(s.hosts()) != 1 {
		t.Errorf("%d pods run after the failover, want 1", len(s.hosts()))
	}
}
