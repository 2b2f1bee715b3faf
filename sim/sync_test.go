package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/loss"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

// synced is a calm cluster whose one pod writes to a volume in sync. home and spare are the machines that had its disks at first.
type synced struct {
	scenario
	home, spare *machine
}

func syncedApp(sync bool) string {
	return appWith(fmt.Sprintf(`volumes: {data: {size: 1Gi, copies: 1, sync: %v, onLoss: failover}}, `, sync) +
		`unavailable: 1, rollback: 10s, containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}`)
}

func newSynced(t *testing.T, seed uint64) synced {
	return syncedWith(t, seed, syncedApp(true), hooks{})
}

func syncedWith(t *testing.T, seed uint64, app string, h hooks) synced {
	s := synced{scenario: scenarioWith(t, Config{Seed: seed, Peers: 3, Duration: time.Minute, Calm: true, Sync: true}, h)}
	t.Cleanup(s.pairs.close)
	s.trace.out, s.pairs.network.BlockTime = nil, pairsTick
	s.apply(s.machines[0], app)
	s.home = s.awaitSync()
	s.spare = s.pairs.check.imageOf(s.on(s.home).Peer()).disk.m
	return s
}

// on returns the first image of a machine.
func (s synced) on(m *machine) *image { return m.host.sync.disk.images[0] }

func (s synced) volume() volume.State { return volumeOn(s.running()[0]) }

func (s synced) register() (last pair.Register) {
	for _, only := range s.pairs.check.registers {
		last = only
	}
	return last
}

// until lets time pass in steps until a condition holds, or an invariant does not.
func (s synced) until(step time.Duration, holds func() bool) {
	s.t.Helper()
	for end := s.now + 3*time.Minute; s.violation == nil && !holds(); s.runFor(step) {
		if s.now > end {
			s.t.Fatalf("it does not happen:\n%s", strings.Join(s.trace.last(), "\n"))
		}
	}
}

func (s synced) writes() bool {
	before := s.pairs.check.acks
	s.runFor(time.Second)
	return s.pairs.check.acks > before
}

// awaitSync waits until a pod writes to the volume in sync, and returns its machine.
func (s synced) awaitSync() *machine {
	s.t.Helper()
	s.until(pairsTick, func() bool {
		return s.writes() && s.volume().Status.String("status.loops.volume.sync.state") == host.SyncInSync &&
			s.pairs.check.unequal(s.volume()) == ""
	})
	if s.violation != nil {
		s.t.Fatal(s.violation)
	}
	return s.hosts()[0]
}

// wantHome checks where the volume comes to be in sync, and that it has needed no second full copy.
func (s synced) wantHome(want *machine) {
	s.t.Helper()
	got := s.awaitSync()
	if full := s.figures.Sometimes["a copy gets all blocks"]; got != want || full != 1 {
		s.t.Errorf("the pod runs on %s after %d full copies; want %s and 1\n%s", got.name, full, want.name, strings.Join(s.trace.last(), "\n"))
	}
}

// failOverSync cuts the power of a home in some seeds. It returns the sorted times until there was a new one, and their prediction.
func failOverSync(t *testing.T, seeds uint64, app string) (times []time.Duration, predicted time.Duration) {
	for seed := range seeds {
		s := syncedWith(t, seed, app, hooks{weather: realTimes})
		s.runFor(s.pairs.random.Between(10*time.Second, 20*time.Second)) // new voters let no lease pass early
		predicted = s.withoutHome(loss.Facts{}).After
		s.home.cutPower()
		began := s.now
		s.until(100*time.Millisecond, func() bool { return s.on(s.spare).Current().Primary && s.volume().Home() == s.spare.name })
		times = append(times, s.now-began)
		s.home.start()
		s.wantHome(s.spare)
	}
	slices.Sort(times)
	return times, predicted
}

// The benchmark of outages reads this test's output.
func TestSyncFailsOverWithin12Seconds(t *testing.T) {
	app := strings.Replace(syncedApp(true), "onLoss: failover", "onLoss: failover, grace: 1s", 1)
	times, predicted := failOverSync(t, number(t, "SEEDS", sampled(10)), app)
	t.Logf("%d power cuts: the new home was chosen after %v to %v, median %v, predicted %v",
		len(times), times[0], slices.Max(times), times[len(times)/2], predicted)
	if slices.Max(times) > 12*time.Second {
		t.Fail()
	}
}

func TestSyncFailsOverWithTheDefaultGrace(t *testing.T) {
	times, predicted := failOverSync(t, sampled(10), syncedApp(true))
	t.Logf("the new home was chosen after %v to %v, predicted %v", times[0], slices.Max(times), predicted)
	if slices.Max(times) > 25*time.Second {
		t.Fail()
	}
}

func TestSyncSwapsTheRolesInAMove(t *testing.T) {
	s := newSynced(t, 1)
	s.request(s.home, volume.Request{Machine: s.spare.name})
	s.wantHome(s.spare)
}

func TestSyncSwapsTheRolesInAShutdown(t *testing.T) {
	s := newSynced(t, 1)
	shutdown{s.home, func() {}}.begin()
	s.runFor(5 * time.Second)
	if s.home.powered || !s.writes() {
		t.Errorf("the copy waits for the lease to end:\n%s", strings.Join(s.trace.last(), "\n"))
	}
	s.home.start()
	s.wantHome(s.spare)
}

func TestSyncCatchesUpByChangedBlocks(t *testing.T) {
	s := newSynced(t, 1)
	s.spare.cutPower()
	s.runFor(10 * time.Second)
	if !s.writes() || s.volume().Status.String("status.loops.volume.sync.state") != host.SyncAlone {
		t.Errorf("the home does not go on alone: %v", s.volume().Status)
	}
	s.spare.start()
	s.wantHome(s.home)
}

func TestSyncSaysThatItIsAloneWhileItReconnects(t *testing.T) {
	s := newSynced(t, 1)
	s.pairs.cut[s.home] = s.now + time.Minute
	s.runFor(10 * time.Second)
	says(t, s.why(s.spare, s.volume().Key.String()), "alone")
	s.wantHome(s.home)
}

// tunnelless is the storage of a machine whose devices can't begin to connect.
type tunnelless struct{ pair.Images }

func (t tunnelless) Image(key api.Key, name string) pair.Image {
	return tunnellessImage{t.Images.Image(key, name)}
}

type tunnellessImage struct{ pair.Image }

func (tunnellessImage) Connect(pair.Link) error { return errSimulated }

func TestSyncKeepsACopyWhoseTunnelWasDown(t *testing.T) {
	s := newSynced(t, 1)
	node := s.spare.host.sync.node
	working := node.Images
	node.Images = tunnelless{working}
	s.dropCopy()
	s.runFor(10 * time.Second)
	node.Images = working
	s.wantHome(s.home)
}

func TestSyncWaitsForBothAfterTheirPowerFails(t *testing.T) {
	for first := range 2 {
		s := newSynced(t, 1)
		both := []*machine{s.home, s.spare}
		s.home.cutPower()
		s.spare.cutPower()
		both[first].start()
		s.runFor(90 * time.Second)
		if len(s.hosts()) > 0 {
			t.Errorf("the pod runs without %s", both[1-first].name)
		}
		says(t, s.why(both[first], s.volume().Key.String()), "waits for "+both[1-first].name)
		both[1-first].start()
		s.wantHome(s.home)
	}
}

func TestSyncWritesWhileAPeerRestarts(t *testing.T) {
	s := newSynced(t, 1)
	i := s.on(s.home)
	user, pid := i.user(), i.user().status.PID
	for _, m := range []*machine{s.home, s.spare} {
		m.kill()
		s.after(3*time.Second, m.start)
		for second := range 30 {
			if !s.writes() || i.user() != user || user.status.PID != pid || s.figures.Sometimes["a copy catches up by its changed blocks"] > 0 {
				t.Fatalf("the writes stop %d s after the peer of %s:\n%s", second, m.name, strings.Join(s.trace.last(), "\n"))
			}
		}
	}
}

func TestSyncIsTurnedOffAndOnUnderADeployment(t *testing.T) {
	s := newSynced(t, 1)
	data := s.on(s.home).history
	for _, sync := range []bool{false, true, false} {
		s.apply(s.spare, syncedApp(sync))
		s.runFor(2 * time.Minute)
		app := s.spare.core.List("Deployment")[0]
		if s.volume().Claim.Sync != sync || app.Object.Fields.Bool("spec.volumes.data.sync") != sync || unconverged(app) != "" {
			t.Fatalf("sync is not %v: %s\n%s", sync, unconverged(app), strings.Join(s.trace.last(), "\n"))
		}
		if !s.writes() || s.on(s.home).user() == nil || s.on(s.home).history != data {
			t.Fatalf("with sync %v, the pod does not write to its old data: %v", sync, s.violation)
		}
	}
}

func TestSyncRecoversFromTheDiskInUse(t *testing.T) {
	s := newSynced(t, 1)
	s.request(s.home, volume.Request{Machine: s.home.name, From: s.on(s.home).name})
	if s.awaitSync() != s.home || s.volume().Claim.Term != 2 {
		t.Errorf("the claim is %+v", s.volume().Claim)
	}
}

// A request names the version in the log, and the disk ignores one that is older than its own.
func TestSyncRecoversAfterItsLastClaimWasNotReported(t *testing.T) {
	s := newSynced(t, 1)
	v := s.volume()
	s.spare.cutPower()
	s.home.cutPower()
	if _, err := s.home.host.volumes.Record(v.Key).Renew(v.ID, func(c *host.Claim) { c.Generation++ }); err != nil {
		t.Fatal(err)
	}
	s.home.start()
	s.runFor(30 * time.Second)
	s.request(s.home, volume.Request{Machine: s.home.name, From: s.on(s.home).name})
	s.until(time.Second, s.writes)
}

// withTwoVolumes returns a cluster whose pod has the synchronous volumes db-data and db-log, and their owner.
func withTwoVolumes(t *testing.T) (synced, owner) {
	s := synced{scenario: scenarioOf(t, Config{Seed: 1, Peers: 3, Duration: time.Minute, Calm: true, Sync: true})}
	t.Cleanup(s.pairs.close)
	o := owner{pairs: s.pairs, volumes: []string{"data", "log"}, onLoss: "wait", size: 1 << 30, sync: true}
	o.apply(s.machines[0])
	s.runFor(20 * time.Second)
	return s, o
}

func TestSyncIsTurnedOffWhileTheVolumesOfAPodAreApart(t *testing.T) {
	s, o := withTwoVolumes(t)
	home := s.awaitSync()
	s.on(home).Peer().CutPower(0) // so only the other volume continues from its copy
	home.cutPower()

	o.sync = false
	o.apply(s.other(home))
	s.runFor(5 * time.Second)
	s.endStorm()
	s.check.settle()
	if !s.writes() {
		t.Errorf("the pod does not write: %v", s.violation)
	}
}

func TestSyncNamesTheVolumeWhoseMoveHoldsUpItsGroup(t *testing.T) {
	s, o := withTwoVolumes(t)
	at := s.awaitSync()
	log, _ := at.core.See(volume.Key("default", "db-log"))
	o.request(at, volume.Of(log.Object), volume.Request{Machine: "m9"})
	s.runFor(5 * time.Second)
	says(t, s.why(at, "volume/db-data"), "`peer volume cancel volume/db-log`")
}
