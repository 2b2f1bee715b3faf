package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// withMovingCopy returns a cluster in which the copy of the drained spare has just begun to catch up on the third machine.
func withMovingCopy(t *testing.T) synced {
	s := newSynced(t, 1)
	s.pairs.network.BlockTime = 600 * time.Millisecond
	s.people.write(s.home, "drain", drainOf(s.spare))
	s.until(10*time.Millisecond, func() bool { return volume.Partner(s.volume()) == s.third().name })
	return s
}

// wantDrainToWait checks for a while that a machine does not call itself drained. `peer leave` asks it so.
func (s synced) wantDrainToWait(m *machine, d time.Duration) {
	s.t.Helper()
	for end := s.now + d; s.now < end; s.runFor(100 * time.Millisecond) {
		seen, _ := m.core.See(machineKey(m.name))
		if seen.Eval.Goal == api.TargetDrained && seen.Eval.Verdict == lifecycle.Converged {
			v := volumeOn(m)
			s.t.Fatalf("%s is drained while the copy on %s is %s, and the home %s is silent; want the drain to wait",
				m.name, volume.Partner(v), v.Status.String("status.loops.volume.sync.state"), v.Home())
		}
	}
}

func TestSyncDrainWaitsWhileItsMachineHasTheOnlyDiskThatIsUp(t *testing.T) {
	s := newSynced(t, 1)
	s.home.cutPower()
	s.people.write(s.spare, "drain", drainOf(s.spare))
	s.wantDrainToWait(s.spare, 15*time.Second)
}

func TestSyncDrainWaitsWhileThePeerOfTheHomeRestarts(t *testing.T) {
	s := withMovingCopy(t)
	s.home.kill()
	s.wantDrainToWait(s.spare, 4*time.Second)
}

func TestSyncGoesOnWithItsNewCopyAfterTheHomeReboots(t *testing.T) {
	s := withMovingCopy(t)
	s.home.cutPower()
	s.runFor(40 * time.Second)
	s.home.start()
	s.wantPair(s.home, s.third())
}

func TestSyncDoesNotStayAloneForADrainedMachineThatIsBroken(t *testing.T) {
	s := newSynced(t, 1)
	s.pairs.cut[s.spare] = s.now + 24*time.Hour // the reason for the drain
	s.runFor(10 * time.Second)

	s.third().kill()
	s.people.write(s.home, "drain", drainOf(s.spare))
	s.runFor(time.Minute)
	s.third().start()

	s.runFor(20 * time.Minute)
	if state := s.volume().Status.String("status.loops.volume.sync.state"); state != host.SyncInSync {
		t.Errorf("20 minutes after the return of %s, the volume is %s; want a copy there\n%s",
			s.third().name, state, s.why(s.home, s.volume().Key.String()))
	}
}

func TestSyncDoesNotStayAloneIfItsDrainedCopyBreaksLater(t *testing.T) {
	s := newSynced(t, 1)
	s.third().kill()
	s.people.write(s.home, "drain", drainOf(s.spare))
	s.runFor(2 * time.Second)
	s.third().start()
	s.runFor(time.Minute)

	s.pairs.cut[s.spare] = s.now + 24*time.Hour
	s.runFor(20 * time.Minute)
	if state := s.volume().Status.String("status.loops.volume.sync.state"); state != host.SyncInSync {
		t.Errorf("after 20 minutes, the volume is %s; want a copy on %s, whose peer was away for 2 s\n%s",
			state, s.third().name, s.why(s.home, s.volume().Key.String()))
	}
}

func TestSyncReturnsToItsDrainedCopyIfTheNewOneKeepsDisconnecting(t *testing.T) {
	s := withMovingCopy(t)
	isThird := func() bool { return volume.Partner(s.volume()) == s.third().name }
	for range 3 {
		s.until(10*time.Millisecond, isThird)
		s.pairs.cut[s.third()] = s.now + time.Hour
		s.until(10*time.Millisecond, func() bool { return !isThird() })
		delete(s.pairs.cut, s.third())
	}

	s.pairs.network.BlockTime = pairsTick
	s.wantPair(s.home, s.spare)
}
