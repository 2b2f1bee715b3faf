package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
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

	s.runFor(20 * time.Second)
	says(t, s.why(s.other(home), s.other(home).core.List("Pod")[0].Object.Key.String()), "it will follow its volumes")

	s.want(1, 2)
	says(t, s.why(s.other(home), "volume/data"), "has all writes")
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
	slow := strings.Replace(rarelyCopied, "copies: 1", "copies: 1, every: 5m", 1)
	for spec, want := range map[string][2]int{rarelyCopied: {40, 40}, slow: {5, 2}} {
		s := newScenario(t, 3, spec+appWith(mounting))
		copiesIn := func(d time.Duration) int {
			before := s.figures.Sometimes["a volume is copied"]
			s.runFor(d)
			return s.figures.Sometimes["a volume is copied"] - before
		}
		if got := [2]int{copiesIn(10 * time.Minute), copiesIn(10 * time.Minute)}; got != want {
			t.Errorf("%s gets %v copies in its first and its second ten minutes; want %v", spec, got, want)
		}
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

func TestAShutdownNeedsTheVotersUntilItsLastCopy(t *testing.T) {
	for text, leased := range map[string]bool{
		rarelyCopied + appWith(mounting): true, appWith("onLoss: failover, " + plain): true, appWith(plain): false,
	} {
		s := newScenario(t, 3, text)
		home := s.hosts()[0]
		for _, stage := range []host.Shutdown{{}, {ID: 1}, {ID: 1, Stopped: true}} {
			home.host.shutdown = stage
			home.post(engine.ShuttingDown{})
			s.runFor(10 * time.Second)
			if got := s.other(home).core.ShutdownNeedsVoters(home.name); got != (leased && stage == host.Shutdown{ID: 1}) {
				t.Errorf("%s at %+v: got %v", text, stage, got)
			}
		}
	}
}

func TestTheShutdownOfADrainedMachineIsNoWarning(t *testing.T) {
	s := newScenario(t, 3, appWith(plain))
	at, off := s.machines[0], s.machines[2]
	s.write(at, drainOf(off))
	s.runFor(time.Minute)
	notice := finding.Finding{Object: machineKey(off.name), Code: finding.PeerStopped, Severity: finding.Warning, Sentence: "it was shut down"}
	if got := s.why(at, "machine/"+off.name, notice); strings.Contains(got, finding.PeerStopped) {
		t.Errorf("before its silence: %s", got)
	}

	off.cutPower()
	s.runFor(time.Minute)
	says(t, s.why(at, "machine/"+off.name, notice), "it is drained", "peer machine resume")
}

func TestASiteNamesItsLastResort(t *testing.T) {
	s := newScenario(t, 3, "{kind: Deployment, name: solo, spec: {"+webContainers+"}}\n---\n"+
		`{kind: Site, name: solo, spec: {hosts: [solo.test], to: "solo:http"}}`)
	home := s.hosts()[0]
	home.cutPower()
	s.runFor(20 * time.Second)
	says(t, s.why(s.other(home), "site/solo"), "as the last resort")
}
