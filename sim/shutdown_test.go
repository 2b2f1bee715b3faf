package sim

import (
	"testing"
	"time"

	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

const rarelyCopied = "{kind: Volume, name: data, spec: {copies: 1, onLoss: failover}}\n---\n"

func TestAShutdownSendsALastCopy(t *testing.T) {
	s := newScenario(t, 3, rarelyCopied+appWith(mounting))
	home := s.hosts()[0]
	shutdown{home, func() {
		seen := s.other(home).core.List("Pod")[0]
		if pod.Serving(seen.Object, seen.Kind.Graph) || seen.Eval.Verdict == lifecycle.Failed {
			t.Errorf("the pod is still in its services, or has failed:%s", steps(seen.Eval))
		}
	}}.begin()

	s.want(1, 2)
	if s.figures.Sometimes["a volume fails over after a shutdown"] != 1 {
		t.Error("the volume has not failed over")
	}
}

func TestAVolumeWaitsWithoutItsLastCopy(t *testing.T) {
	s := newScenario(t, 3, rarelyCopied+appWith(mounting))
	home := s.hosts()[0]
	reach := home.host.volumes.Reach
	home.host.volumes.Reach = nil
	shutdown{home, func() {}}.begin()
	s.want(0, 1)
	says(t, s.why(s.other(home), "volume/data"), "was shut down without sending a last copy", "peer volume recover")

	home.host.volumes.Reach = reach
	home.start()
	s.wantPodsOn(1, home)
	home.cutPower()
	s.want(1, 3)
}

func TestNoFailoverToTheCopyFromBeforeTheFirstStart(t *testing.T) {
	s := newScenario(t, 3, rarelyCopied)
	home := s.machines[volumeOn(s.machines[0]).Home()[1]-'1']
	home.host.volumes.Reach = nil
	s.apply(home, appWith(mounting))
	home.cutPower()
	s.want(0, 1)
	says(t, s.why(s.other(home), "volume/data"), "from before its pod was first ready")
}

func TestTheFirstCopiesComeSoon(t *testing.T) {
	s := newScenario(t, 3, rarelyCopied+appWith(mounting))
	copiesIn := func(d time.Duration) int {
		before := s.figures.Sometimes["a volume is copied"]
		s.runFor(d)
		return s.figures.Sometimes["a volume is copied"] - before
	}
	if early, later := copiesIn(10*time.Minute), copiesIn(10*time.Minute); early != 5 || later != 2 {
		t.Errorf("%d copies at first, and %d later; want 5 and 2", early, later)
	}
}

func TestALeaseEndsDuringTheGrace(t *testing.T) {
	for name, text := range map[string]string{"volume": rarelyCopied + appWith(mounting), "pod": appWith("onLoss: failover, " + plain)} {
		s := newScenario(t, 3, text)
		s.hosts()[0].cutPower()
		s.runFor(29 * time.Second)
		early := len(s.hosts())
		s.runFor(11 * time.Second)
		if early != 0 || len(s.hosts()) != 1 || s.violation != nil {
			t.Errorf("%s: %d pods run before the end of the grace, and %d soon after: %v", name, early, len(s.hosts()), s.violation)
		}
	}
}
