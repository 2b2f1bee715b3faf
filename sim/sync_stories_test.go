package sim

import (
	"context"
	"errors"
	"testing"
	"time"

	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/feature/volumes/pair/pairtest"
	"starling.dev/starling/kinds/volume"
)

// stories are the sequences of faults in which one rule of the protocol saves the writes. planted_sync_test.go weakens those rules.
// Most begin by killing the home's peer, so that the log still calls the copy in sync while the pod writes on.
var stories = map[string]func(synced){
	"the home writes alone, and dies": func(s synced) {
		s.dropCopy()
		s.home.kill()
		s.writeAndCut(s.home)
	},
	"a graceful disconnect": func(s synced) {
		s.home.kill()
		s.on(s.spare).DisconnectGracefully()
		s.writeAndCut(s.home)
	},
	"the copy fails to flush": func(s synced) {
		s.home.kill()
		s.until(pairsTick, func() bool { return s.on(s.spare).missing() != 0 && !s.on(s.home).IsWriting() })
		s.breakImage(s.spare, pairtest.FailsFlushes)
		s.runFor(pairsTick)
		s.home.cutPower()
		s.on(s.spare).Fault = pairtest.Healthy
	},
	"the copy fails to flush and to vote, and a request finds that first": func(s synced) {
		s.loseFlush()
		s.spare.host.sync.node.Swap = func(context.Context, string, []byte, []byte) ([]byte, error) { return nil, pairtest.ErrIO }
		s.serve(s.spare, pair.Request{Op: pair.Inspect, From: s.home.name, Volume: s.volume().Volume})
		s.writeAndCut(s.spare)
		s.spare.start()
		s.takeOverAfterRepair()
	},
	"the copy fails to flush as the link breaks, and its peer stops all devices": func(s synced) {
		s.loseFlush()
		store := s.spare.host.sync
		store.disk.spawn(func() { _ = store.node.Shutdown(context.Background(), store.disk.keys) })
		s.dropCopy()
		s.spare.kill()
		s.spare.start()
		s.takeOverAfterRepair()
	},
	"the copy fails to flush as the link breaks, and reboots": func(s synced) {
		s.loseFlush()
		s.dropCopy()
		s.writeAndCut(s.spare)
		s.spare.start()
		s.takeOverAfterRepair()
	},
	"the copy fails to flush as the home steps down, and reboots": func(s synced) {
		s.loseFlush()
		s.home.kill()
		home := s.on(s.home).Image
		inUse := home.InUse
		home.InUse = nil
		if err := errors.Join(home.Unmount(), home.Run(pair.Demote)); err != nil {
			s.t.Fatal(err)
		}
		home.InUse = inUse
		s.writeAndCut(s.spare)
		s.spare.start()
		s.home.start()
		s.takeOverAfterRepair()
	},
	"the copy fails to flush as it is cut off": func(s synced) {
		s.loseFlush()
		mend := s.net.block(map[int]bool{s.spare.index: true}, false)
		s.runFor(30 * time.Second)
		s.on(s.spare).Fault = pairtest.Healthy
		mend()
		s.takeOverAfterRepair()
	},
	"the home dies before the copy flushes": func(s synced) {
		s.awaitUnflushed()
		s.home.cutPower()
	},
	"both die before the copy flushes": func(s synced) {
		s.awaitUnflushed()
		s.on(s.spare).CutPower(0)
		s.home.cutPower()
		s.spare.cutPower()
		s.spare.start()
	},
	"a graceful disconnect during a takeover": func(s synced) {
		s.home.kill()
		s.until(time.Millisecond, func() bool { return s.register().Home.Machine == s.spare.name })
		s.spare.pause(3 * time.Second)
		s.on(s.spare).DisconnectGracefully()
		s.writeAndCut(s.home)
	},
	"a dropped copy returns, and the home's disk fails": func(s synced) {
		s.dropCopy()
		s.home.kill()
		s.runFor(2 * time.Second)
		s.failHome()
	},
	"the home is cut off during a write": func(s synced) {
		s.until(pairsTick, func() bool { return !s.on(s.home).IsWriting() })
		s.net.block(map[int]bool{s.home.index: true}, false)
		s.pairs.check.write(s.on(s.home), true)
		s.spare.pause(25 * time.Second)
		s.runFor(25 * time.Second)
	},
	"the home's disk fails before the copy is confirmed": func(s synced) {
		s.dropCopy()
		s.until(time.Millisecond, func() bool { return s.on(s.home).Peer() != nil })
		s.home.kill()
		s.runFor(time.Second)
		s.failHome()
	},
	"the link breaks as the copy is confirmed": func(s synced) {
		s.dropCopy()
		s.until(time.Millisecond, func() bool { return s.register().InSync })
		s.dropCopy()
		s.home.kill()
		s.writeAndCut(s.home)
		s.home.start()
	},
	"the home's disk fails, and then both die": func(s synced) {
		s.home.kill()
		s.failHome()
		s.spare.cutPower()
	},
	"the home stalls before its swap": func(s synced) {
		s.pairs.cut[s.home] = s.now + 10*time.Second
		s.until(time.Millisecond, func() bool { return s.on(s.home).Current().Connection == pair.StandAlone })
		s.home.pause(time.Minute)
		mend := s.net.block(map[int]bool{s.home.index: true}, false)
		s.until(time.Second, s.writes)
		mend()
		s.spare.cutPower()
		s.home.resume()
		s.runFor(10 * time.Second)
	},
	"a late request reaches the only good disk": func(s synced) {
		s.home.kill()
		s.breakImage(s.home, pairtest.FailsAll)
		s.writeAndCut(s.home)
		s.serve(s.spare, pair.Request{Op: pair.Prepare, From: s.home.name, Volume: s.volume().Volume, Version: 1})
	},
	"the home is restored from a backup": func(s synced) {
		restore := s.home.host.sync.disk.backUp()
		s.spare.cutPower()
		s.runFor(15 * time.Second)
		s.home.cutPower()
		restore()
		s.home.start()
	},
	"the home's disk fails, and the copy is restored from a backup": func(s synced) {
		restore := s.spare.host.sync.disk.backUp()
		s.spare.kill()
		s.home.pause(2 * time.Second)
		s.breakImage(s.home, pairtest.FailsAll)
		s.runFor(5 * time.Second)
		s.home.cutPower()
		s.spare.cutPower()
		restore()
	},
	"a recovery is given up after both have died": func(s synced) {
		s.pairs.request(s.home, s.volume(), volume.Request{Machine: s.spare.name, From: s.on(s.spare).name})
		s.until(time.Millisecond, func() bool { return s.on(s.spare).State.Founding })
		s.spare.cutPower()
		s.pairs.request(s.home, s.volume(), volume.Request{Machine: s.home.name})
		s.writeAndCut(s.home)
	},
	"a person chooses a copy that has died while it got new metadata": func(s synced) {
		s.loseFlush()
		s.on(s.spare).Fault = pairtest.Healthy
		s.until(time.Millisecond, func() bool { return s.on(s.spare).State.Disk == "" })
		s.spare.cutPower()
		s.request(s.home, volume.Request{Machine: s.spare.name, From: s.on(s.spare).name})
	},
	"the voters change after the home has written alone": func(s synced) {
		s.dropCopy()
		s.home.kill()
		s.join()
		s.writeAndCut(s.home)
	},
}

// dropCopy breaks the link until the home has resumed alone.
func (s synced) dropCopy() {
	s.pairs.cut[s.home] = s.now + time.Hour
	s.until(time.Millisecond, func() bool { return s.on(s.home).Current().Frozen })
	s.until(time.Millisecond, func() bool { return !s.on(s.home).Current().Frozen })
	clear(s.pairs.cut)
}

func (s synced) writeAndCut(m *machine) {
	s.runFor(2 * time.Second)
	m.cutPower()
}

func (s synced) breakImage(m *machine, fault pairtest.Fault) {
	s.on(m).Fault, s.pairs.check.harmed[s.on(m).key] = fault, true
}

// failHome lets the home's disk fail until a reboot.
func (s synced) failHome() {
	s.breakImage(s.home, pairtest.FailsAll)
	s.writeAndCut(s.home)
	s.home.start()
}

func (s synced) awaitUnflushed() {
	s.until(pairsTick, func() bool { return s.on(s.spare).missing() != 0 })
}

func (s synced) serve(m *machine, r pair.Request) {
	store := m.host.sync
	store.disk.spawn(func() { _, _ = store.node.Serve(context.Background(), r) })
}

// loseFlush lets the copy confirm a write that it has failed to flush. No later write repairs that block, and no other machine takes
// a copy.
func (s synced) loseFlush() {
	for _, m := range s.machines {
		if m != s.home && m != s.spare {
			s.write(s.home, drainOf(m))
		}
	}
	s.until(pairsTick, func() bool { return s.on(s.spare).missing() != 0 && !s.on(s.home).IsWriting() })
	s.pairs.isIdle = true
	s.breakImage(s.spare, pairtest.FailsFlushes)
	s.until(time.Millisecond, func() bool { return !s.on(s.spare).Current().Flushes })
}

// takeOverAfterRepair lets the copy's disk work again, and the home die once that is in sync.
func (s synced) takeOverAfterRepair() {
	s.on(s.spare).Fault = pairtest.Healthy
	s.until(pairsTick, func() bool { return s.pairs.check.isProven(s.volume(), s.on(s.spare)) })
	s.writeAndCut(s.home)
}

// play plays a story, waits for a failover, and mends everything.
func (s synced) play(story string) *Violation {
	stories[story](s)
	s.runFor(40 * time.Second)
	s.endStorm()
	s.check.settle()
	return s.violation
}

func TestSyncSurvives(t *testing.T) {
	for story := range stories {
		t.Run(story, func(t *testing.T) {
			s := newSynced(t, 1)
			if v := s.play(story); v != nil {
				report(t, v)
			}
			for _, excuse := range []string{excuseFlush, excuseRestored} {
				if s.figures.Sometimes["writes are lost: "+excuse] > 0 {
					t.Error("writes are lost:", excuse)
				}
			}
		})
	}
}
