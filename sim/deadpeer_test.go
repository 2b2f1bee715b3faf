package sim

import (
	"testing"
	"time"

	"starling.dev/starling/kinds/volume"
)

// withDeadPeer returns a cluster in which the peer of a volume's home has just died. Its machine runs.
func withDeadPeer(t *testing.T) (s scenario, home *machine) {
	s = newScenario(t, 3, failing+appWith(mounting))
	home = s.hosts()[0]
	home.kill()
	return s, home
}

// wantFailoversAfter lets time pass, and checks how often a volume has failed over since the beginning.
func (s scenario) wantFailoversAfter(d time.Duration, want int) {
	s.t.Helper()
	s.runFor(d)
	if s.violation != nil {
		s.t.Fatal(s.violation)
	}
	if got := s.figures.Sometimes["a volume fails over"]; got != want {
		s.t.Fatalf("got %d failovers at %s, want %d", got, s.now, want)
	}
}

func TestAVolumeWaitsForADeadPeer(t *testing.T) {
	s, home := withDeadPeer(t)
	s.wantFailoversAfter(volume.PeerPatience, 0)
	says(t, s.why(s.other(home), "volume/data"), "still answers", "would lose writes", "peer volume recover")
	says(t, s.why(s.other(home), "deployment/app"), "waits up to", "peer volume recover volume/data")

	home.start()
	s.wantPodsOn(1, home)
	s.wantFailoversAfter(0, 0)
}

func TestTheWaitForADeadPeerEnds(t *testing.T) {
	s, _ := withDeadPeer(t)
	s.wantFailoversAfter(volume.PeerPatience+29*time.Second, 0)
	s.wantFailoversAfter(11*time.Second, 1)
}

func TestAPowerCutEndsTheWaitForADeadPeer(t *testing.T) {
	s, home := withDeadPeer(t)
	s.wantFailoversAfter(time.Minute, 0)
	home.cutPower()
	s.wantFailoversAfter(29*time.Second, 0)
	s.wantFailoversAfter(11*time.Second, 1)
}

func TestRestartedPeersWaitForADeadPeerToo(t *testing.T) {
	s, _ := withDeadPeer(t)
	s.wantFailoversAfter(time.Minute, 0)
	for _, m := range s.running() {
		m.kill()
		m.start()
		s.wantFailoversAfter(time.Minute, 0)
	}
}

func TestAPersonEndsTheWaitForADeadPeer(t *testing.T) {
	s, home := withDeadPeer(t)
	s.wantFailoversAfter(time.Minute, 0)
	v := volumeOn(s.other(home))
	spare := s.machines[volume.Copies(v)[0][1]-'1']
	s.request(spare, volume.Request{Machine: spare.name, From: spare.host.volumes.Record(v.Key).Data[0].Name})
	s.runFor(30 * time.Second)
	if hosts := s.hosts(); len(hosts) != 1 || hosts[0] != spare {
		t.Errorf("%d pods run; want one, on %s", len(hosts), spare.name)
	}
}

func TestNoWaitForADeadPeerAfterItsLastCopy(t *testing.T) {
	s := newScenario(t, 3, rarelyCopied+appWith(mounting))
	home := s.hosts()[0]
	shutdown{home, func() {}}.begin()
	s.runFor(10 * time.Second)
	home.powered = true // the shutdown hangs after the peer has ended
	s.wantFailoversAfter(40*time.Second, 1)
	if s.figures.Sometimes["the kernel of a dead peer answers"] == 0 {
		t.Error("the kernel has never answered")
	}
}

func TestAPodWithoutVolumesDoesNotWaitForADeadPeer(t *testing.T) {
	s := newScenario(t, 3, appWith("onLoss: failover, "+plain))
	home := s.hosts()[0]
	home.kill()
	s.runFor(40 * time.Second)
	if hosts := s.hosts(); len(hosts) != 1 || hosts[0] == home {
		t.Errorf("%d pods run; want one, on another machine", len(hosts))
	}
}

func TestASynchronousVolumeDoesNotWaitForADeadPeer(t *testing.T) {
	s := newSynced(t, 1)
	s.home.kill()
	s.runFor(30 * time.Second)
	if got := s.volume().Home(); got != s.spare.name || !s.writes() || s.violation != nil {
		t.Errorf("after 30 s, the home is %s; want the pod to write on %s: %v", got, s.spare.name, s.violation)
	}
}
