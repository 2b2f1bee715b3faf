package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/specs"
)

func aPod(i int, image string) peer.Edit {
	return peer.Edit{Kind: peer.EditApply, Key: podKey(i), Fields: api.Fields{"spec.containers.app.image": api.Str(image)}}
}

// calmWorld returns a cluster without faults. No peer runs yet.
func calmWorld(t *testing.T, peers int) *World {
	t.Helper()
	w, err := newWorld(Config{Seed: 7, Peers: peers, Duration: time.Minute, Calm: true}, hooks{})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// TestClockThatWasAhead shows that changes that a machine makes with a wrong date, and after the
// date is corrected, reach the others at once. The same is true for edits of these changes on any
// machine.
func TestClockThatWasAhead(t *testing.T) {
	for _, off := range []time.Duration{2 * time.Minute, 8 * time.Hour, 10 * 365 * 24 * time.Hour, -365 * 24 * time.Hour} {
		w := calmWorld(t, 3)
		for _, m := range w.machines {
			m.start()
		}
		w.runFor(5 * warmUp)
		m, other := w.machines[2], w.machines[0]
		m.reboot(off)
		w.runFor(5 * time.Second)
		w.people.write(m, "apply", aPod(0, specs.ImageGood))
		w.people.write(m, "apply", aPod(1, specs.ImageGood))
		w.people.write(m, "stop", stopped(1, api.TargetStopped))
		w.runFor(5 * time.Second)
		m.reboot(0)
		w.runFor(5 * time.Second)
		w.people.write(m, "apply", aPod(2, specs.ImageGood))
		w.people.write(other, "apply", aPod(0, specs.ImageCrash))
		w.people.write(other, "start", stopped(1, api.TargetRunning))
		w.runFor(5 * time.Second)
		for _, o := range w.machines {
			if _, ok := o.core.See(podKey(2)); !ok {
				t.Errorf("the clock of %s was %v off: %s does not know what was written there later", m.name, off, o.name)
			}
			edited, _ := o.core.See(podKey(0))
			if got := edited.Object.Fields.String("spec.containers.app.image"); got != specs.ImageCrash {
				t.Errorf("the clock of %s was %v off: on %s a later edit has no effect, the image is %s", m.name, off, o.name, got)
			}
			started, _ := o.core.See(podKey(1))
			if got := started.Object.Fields.String("lifecycle.target"); got != api.TargetRunning {
				t.Errorf("the clock of %s was %v off: on %s a later start has no effect, the target is %s", m.name, off, o.name, got)
			}
		}
		w.check.settle()
		if w.violation != nil {
			t.Errorf("the clock of %s was %v off: %v", m.name, off, w.violation)
		}
	}
}

func stopped(i int, target string) peer.Edit {
	return peer.Edit{Kind: peer.EditPatch, Key: podKey(i), Fields: api.Fields{"lifecycle.target": api.Str(target)}}
}

// TestWrongClaims runs storms in which machines often boot with a wrong date, write the largest
// possible numbers, and write in the name of others.
func TestWrongClaims(t *testing.T) {
	each(number(t, "FIRST", 1), number(t, "SEEDS", sampled(10)), func(seed uint64) {
		_, err := run(short(seed), hooks{weather: func(w *weather) { w.misdate, w.overreach, w.impersonate = 4*time.Second, 2*time.Second, time.Second }})
		report(t, err)
	})
}
