package sim

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/specs"
)

// database is a calm cluster with one pod, whose volume has a copy.
type database struct {
	*World
	home, spare *machine
}

func newDatabase(t *testing.T, onLoss string) database { return withCopies(t, onLoss, 1) }

func withCopies(t *testing.T, onLoss string, copies int) database {
	w, err := newWorld(Config{Seed: 7, Peers: 2*copies + 1, Duration: time.Minute, Calm: true}, hooks{})
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range w.machines {
		m.start()
	}
	w.runFor(2 * warmUp)
	w.people.write(w.machines[0], "apply", peer.Edit{Kind: peer.EditApply, Key: podKey(0), Fields: api.Fields{
		"spec.containers.app.image": api.Str(specs.ImageGood), "spec.containers.app.mounts.data.path": `"/data"`,
		"spec.volumes.data.copies": api.Int(int64(copies)), "spec.volumes.data.onLoss": api.Str(onLoss),
	}})
	w.runFor(10 * time.Second)
	v := volumeOn(w.machines[0])
	return database{w, w.machines[v.Home()[1]-'1'], w.machines[v.Status.Strings("status.copied")[0][1]-'1']}
}

// volumeOn returns the volume called data, or else the first.
func volumeOn(m *machine) volume.State {
	all := m.core.Objects("Volume")
	data := slices.IndexFunc(all, func(o *lifecycle.Object) bool { return o.Key.Name == "data" })
	return volume.Of(all[max(data, 0)])
}

func (d database) patch(m *machine, key api.Key, f api.Fields) {
	d.people.write(m, "patch", peer.Edit{Kind: peer.EditPatch, Key: key, Fields: f})
	d.runFor(10 * time.Second)
}

func (d database) ask(r volume.Request) {
	v := volumeOn(d.spare)
	d.patch(d.spare, v.Key, api.Fields{volume.FieldRequest: v.Ask(r)})
}

func (d database) cut(m *machine) { d.net.block(map[int]bool{m.index: true}, false) }

// wantOn checks that the pod comes to run on one machine only.
func (d database) wantOn(t *testing.T, want *machine) {
	t.Helper()
	if d.runFor(2 * time.Minute); d.violation != nil {
		t.Fatal(d.violation)
	}
	for _, m := range d.machines {
		runs := false
		for _, in := range m.host.pods {
			runs = runs || in.runs()
		}
		if runs != (m == want) {
			t.Errorf("the pod runs on %s: %t; the volume:%s\nthe pod:%s", m.name, runs, steps(m.core.List("Volume")[0].Eval), steps(m.core.List("Pod")[0].Eval))
		}
	}
}

// A pod that can't restart keeps its old containers, which have no guard.
func TestNoFailoverFromAnUnguardedPod(t *testing.T) {
	d := newDatabase(t, "wait")
	d.patch(d.home, podKey(0), api.Fields{"spec.volumes.data.onLoss": `"failover"`, "spec.containers.app.image": api.Str(specs.ImageMissing)})
	d.cut(d.home)
	d.patch(d.spare, podKey(0), api.Fields{"spec.containers.app.image": api.Str(specs.ImageGood)})
	d.wantOn(t, d.home)
}

func TestFailoverAtTheEndOfAMove(t *testing.T) {
	d := newDatabase(t, "failover")
	d.home.host.volumes.Sent = func(p host.Purpose) {
		if p == host.SendLast {
			d.cut(d.spare)
		}
	}
	d.ask(volume.Request{Machine: d.spare.name})
	d.wantOn(t, d.home)
}

// A round for a copy takes a snapshot, for which a full disk has no room.
func TestAMoveToAMachineWithoutACopyNeedsNoSnapshot(t *testing.T) {
	d := newDatabase(t, "failover")
	third := d.machines[slices.IndexFunc(d.machines, func(m *machine) bool { return m != d.home && m != d.spare })]
	var purposes []host.Purpose
	d.home.host.volumes.Sent = func(p host.Purpose) { purposes = append(purposes, p) }

	d.ask(volume.Request{Machine: third.name})
	d.wantOn(t, third)
	if !slices.Contains(purposes, host.SendAhead) {
		t.Errorf("the rounds had the purposes %v, want some that only send ahead", purposes)
	}
}

func TestFailoverBeforeTheNewHomeHasMadeACopy(t *testing.T) {
	d := newDatabase(t, "failover")
	d.spare.host.volumes.Reach = nil
	d.ask(volume.Request{Machine: d.spare.name})
	d.cut(d.spare)
	d.wantOn(t, d.home)
}

func TestOnlyAMajorityTurnsFailoverOff(t *testing.T) {
	off := api.Fields{"spec.volumes.data.onLoss": `"wait"`}
	d := newDatabase(t, "failover")
	d.cut(d.home)
	d.wantOn(t, d.spare)
	d.patch(d.home, podKey(0), off)
	d.wantOn(t, d.spare)
	d.patch(d.spare, podKey(0), off)
	d.cut(d.spare)
	d.wantOn(t, d.spare)
}

func TestRestoredHomeOverwritesNoNewerCopy(t *testing.T) {
	d := newDatabase(t, "wait")
	d.patch(d.home, podKey(0), api.Fields{"spec.volumes.data.every": `"2s"`})
	v := volumeOn(d.home)
	r := d.spare.host.volumes.Record(v.Key)
	newer := r.Find(v.ID, record.Copy)
	d.home.host.volumes.Record(v.Key).Round = 0
	if d.wantOn(t, d.home); newer.Role != record.Aside || r.Find(v.ID, record.Copy) == nil || len(r.Data) != 2 {
		t.Errorf("the newer copy is now %+v, one of %d", newer, len(r.Data))
	}
}

func TestFailoverStaysOnIfItsEndReachesNobody(t *testing.T) {
	d := newDatabase(t, "failover")
	d.cut(d.home)
	d.patch(d.home, podKey(0), api.Fields{"spec.volumes.data.onLoss": `"wait"`})
	d.wantOn(t, d.spare)
}

func (d database) secondSpare() *machine {
	return d.machines[volumeOn(d.home).Status.Strings("status.copied")[1][1]-'1']
}

func TestFailoverSkipsAnOldCopy(t *testing.T) {
	d := withCopies(t, "failover", 2)
	v := volumeOn(d.home)
	d.spare.host.volumes.Record(v.Key).Find(v.ID, record.Copy).Time = time.Unix(1, 0)
	second := d.secondSpare()
	d.cut(d.home)
	d.wantOn(t, second)
}

func TestFailoverSkipsAMissingCopy(t *testing.T) {
	d := withCopies(t, "failover", 2)
	second := d.secondSpare()
	d.spare.host.volumes.Wipe()
	d.cut(d.home)
	d.wantOn(t, second)
}
