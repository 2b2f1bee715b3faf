package peer

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/lifecycle"
)

const withVolume = "  containers: {app: {image: localhost/hello:1, mounts: {data: {path: /data}}}}\n  volumes: {data: {type: directory}}\n"

func (c *cluster) drain(machine string) {
	c.t.Helper()
	c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Machine", Name: machine}, Fields: api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}})
	c.run(3 * time.Second)
}

func (c *cluster) resume(machine string) {
	c.t.Helper()
	c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Machine", Name: machine}, Unset: []string{"lifecycle.target"}})
	c.run(3 * time.Second)
}

// machines returns the machines of all pods.
func (c *cluster) machines() string {
	var machines []string
	for _, s := range c.cores[0].core.List("Pod") {
		machines = append(machines, s.Object.Status().String("status.machine"))
	}
	return strings.Join(machines, " ")
}

func (c *cluster) named(machine string) *node { return c.cores[machine[1]-'1'] }

func (c *cluster) volume(name string) (volume.State, lifecycle.Evaluation) {
	c.t.Helper()
	seen, ok := c.cores[0].core.See(volume.Key("default", name))
	if !ok {
		c.t.Fatalf("there is no volume %s", name)
	}
	return volume.Of(seen.Object), seen.Eval
}

// data returns a volume's home and the history of its data. Everything must have converged, on the latest data.
func (c *cluster) data(name string) (string, *volumetest.Content) {
	c.t.Helper()
	for _, s := range c.cores[0].core.List("") {
		if s.Eval.Verdict != lifecycle.Converged {
			c.t.Fatalf("%s is %s: %+v", s.Object.Key, s.Eval.Verdict, s.Kind.Graph.Explain(&s.Eval))
		}
	}
	v, _ := c.volume(name)
	h := c.named(v.Home()).host
	d, err := h.disk.Record(v.Key).Held(v.Version())
	if err != nil || h.stale > 0 {
		c.t.Fatalf("%s on %s: %v, %d starts on old data", name, v.Home(), err, h.stale)
	}
	return v.Home(), h.disk.Dirs["/"+v.Key.String()+"/"+d.Name]
}

func (c *cluster) ask(name string, r volume.Request) {
	v, _ := c.volume(name)
	c.write(1, Edit{Kind: EditPatch, Key: v.Key, Fields: api.Fields{volume.FieldRequest: v.Ask(r)}})
}

func next(machine string) string {
	return map[string]string{"m1": "m2", "m2": "m3", "m3": "m1"}[machine]
}

func withDatabase(t *testing.T, machines int, made ...Edit) *cluster {
	c := newCluster(t, machines)
	c.run(3 * time.Second)
	if a := c.write(1, made...); a.Err != nil {
		t.Fatal(a.Err)
	}
	return c
}

func TestVolumeMovesWithItsPod(t *testing.T) {
	label := func(c *cluster, home string) {
		c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Machine", Name: next(home)}, Fields: api.Fields{"spec.labels.disk": `"ssd"`}})
		edit := pod(t, "web", withVolume+"  require: {disk: ssd}\n")
		if plans, _ := c.cores[0].core.Plan("user:alice", []Edit{edit}); len(plans[0].Moves) != 1 || plans[0].Moves[0].To != next(home) {
			t.Errorf("the plan has the moves %v", plans[0].Moves)
		}
		c.write(1, edit)
	}
	for name, move := range map[string]func(*cluster, string){
		"drain": (*cluster).drain, "label": label,
		"request": func(c *cluster, home string) { c.ask("web-data", volume.Request{Machine: next(home)}) },
	} {
		c := withDatabase(t, 3, pod(t, "web", withVolume))
		home, before := c.data("web-data")
		move(c, home)
		if now, after := c.data("web-data"); now == home || now != c.machines() || after.History != before.History || after.Writes != 2 {
			t.Errorf("%s: the data was %v on %s, and is %v on %s; the pod is on %s", name, before, home, after, now, c.machines())
		}
	}
}

func TestPodsThatShareVolumesMoveTogether(t *testing.T) {
	sharing := "  containers: {app: {image: localhost/hello:1, mounts: {own: {path: /own}, other: {path: /data, volume: web-data}}}}\n  volumes: {own: {size: 1Gi}}\n"
	c := withDatabase(t, 3, pod(t, "web", withVolume), pod(t, "reader", sharing))
	home, _ := c.data("web-data")
	c.ask("web-data", volume.Request{Machine: next(home)})
	if now, _ := c.data("reader-own"); now != next(home) || c.machines() != now+" "+now {
		t.Errorf("they were on %s; now the volume is on %s, and the pods on %s", home, now, c.machines())
	}
}

// Neither a deletion, nor a stop, nor an edit that drops the volume loses data, even if the machine is drained meanwhile.
func TestDataOutlivesItsPods(t *testing.T) {
	made := deploy(t, "web", withVolume)
	for _, end := range []Edit{{Kind: EditDelete, Key: made.Key}, deploy(t, "web", withVolume+"  replicas: 0\n"), deploy(t, "web", hello)} {
		c := withDatabase(t, 2, made)
		home, before := c.data("web-0-data")
		c.write(1, end)
		c.now = c.now.Add(48 * time.Hour)
		c.drain(home)
		c.write(1, made)
		if now, after := c.data("web-0-data"); now == home || now != c.machines() || after.History != before.History {
			t.Errorf("the data was %v on %s, and is %v on %s", before, home, after, now)
		}
	}
}

func TestOnlyARollbackRevivesADeletedVolume(t *testing.T) {
	for _, undo := range []bool{true, false} {
		made, data := pod(t, "web", withVolume), Edit{Kind: EditDelete, Key: volume.Key("default", "web-data")}
		c := withDatabase(t, 3, made)
		_, before := c.data("web-data")
		if c.write(1, data).Err == nil {
			t.Fatal("a volume in use was deleted")
		}
		c.write(1, Edit{Kind: EditDelete, Key: made.Key}, data)
		made.Undo = undo
		c.write(2, made)
		if _, after := c.data("web-data"); (after == before) != undo {
			t.Errorf("with a rollback: %t; the data was %v, and is %v", undo, before, after)
		}
	}
}

func TestVolumeHasOneOwner(t *testing.T) {
	c := withDatabase(t, 1, deploy(t, "web", withVolume))
	for code, edit := range map[string]Edit{
		api.AlreadyExists: pod(t, "web-0", withVolume),
		api.WrongOwner:    {Kind: EditPatch, Key: volume.Key("default", "web-0-data"), Fields: api.Fields{"spec.size": `"1Gi"`}},
	} {
		if a := c.write(1, edit); a.Err == nil || a.Err.Code != code {
			t.Errorf("got %v, want %s", a.Err, code)
		}
	}
}

// A volume that fits nowhere blocks the drain and not its pod, which must be able to start after a reboot.
func TestPodWithVolumesRunsOnADrainedMachine(t *testing.T) {
	c := withDatabase(t, 1, pod(t, "web", withVolume))
	c.drain("m1")
	c.restart(1)
	c.run(5 * time.Second)
	p, _ := c.cores[0].core.See(webKey)
	if m, _ := c.cores[0].core.See(api.Key{Kind: "Machine", Name: "m1"}); p.Eval.Verdict != lifecycle.Converged || m.Eval.Verdict != lifecycle.Blocked {
		t.Errorf("the pod is %s, and the machine %s", p.Eval.Verdict, m.Eval.Verdict)
	}
}

func TestNothingStartsOnAnEmptyDisk(t *testing.T) {
	c := withDatabase(t, 1, pod(t, "web", withVolume))
	c.cores[0].host.disk.Wipe()
	c.restart(1)
	c.run(10 * time.Second)
	_, eval := c.volume("web-data")
	if s, _ := eval.Step(volume.StepHold); s.Code != api.VolumeLost || c.cores[0].host.starts != 1 {
		t.Fatalf("the pod started %d times, and the volume is %+v", c.cores[0].host.starts, s)
	}
	c.ask("web-data", volume.Request{Machine: "m1", From: host.FromEmpty})
	c.data("web-data")
}

func TestLostVolumeNamesItsMachine(t *testing.T) {
	c := withDatabase(t, 3, pod(t, "web", withVolume))
	for _, machine := range []string{"m2", "m3"} {
		c.ask("web-data", volume.Request{Machine: machine})
		c.run(10 * time.Second)
	}
	c.split(1)
	c.remove(1, 2, 3)
	for range 2 {
		c.run(10 * time.Second)
		_, eval := c.volume("web-data")
		if s, _ := eval.Step("locate"); s.Message != "its data is on m3, which no longer belongs to the cluster" {
			t.Errorf("the volume says %q", s.Message)
		}
		c.restart(1)
	}
}

func TestFinishedPodNeitherHoldsNorFollowsItsVolume(t *testing.T) {
	c := newCluster(t, 2)
	c.cores[0].host.exit, c.cores[1].host.exit = new(uint32), new(uint32)
	c.run(3 * time.Second)
	c.write(1, pod(t, "web", withVolume+"  restart: never\n"))
	home := c.machines()
	c.drain(home)
	c.restart(c.named(home).i)
	c.run(10 * time.Second)
	if now, data := c.data("web-data"); now == home || data.Writes != 1 {
		t.Errorf("the volume went from %s to %s, and the pod ran %d times", home, now, data.Writes)
	}
}

// Backups follow their schedule. A restart causes none, and several missed ones cause one.
func TestBackupSchedule(t *testing.T) {
	c := withDatabase(t, 1, pod(t, "web", strings.Replace(withVolume, "type: directory", `backup: {to: /backups, secret: b, schedule: "0 3 * * *"}`, 1)))
	for i, step := range []struct {
		hours, want int
		restart     bool
	}{{2, 0, false}, {1, 1, false}, {1, 1, true}, {72, 2, true}, {22, 2, false}, {1, 3, false}} {
		if c.now = c.now.Add(time.Duration(step.hours) * time.Hour); step.restart {
			c.restart(1)
		}
		if _, eval := c.volume("web-data"); slices.ContainsFunc(eval.Steps, func(s lifecycle.StepState) bool { return s.Step == "timely" && s.State != lifecycle.StateSkipped }) != (step.hours == 72) {
			t.Errorf("%d: only the backups that were missed are late", i)
		}
		c.run(2 * time.Second)
		c.data("web-data")
		if made := slices.DeleteFunc(slices.Clone(c.cores[0].host.disk.Backups), func(b host.Backup) bool { return b.OpenOnly }); len(made) != step.want {
			t.Fatalf("%d: %d backups, want %d", i, len(made), step.want)
		}
	}
}

// A pod whose new spec can't start still runs with its old volume. The other pods must not stop and wait for it.
func TestVolumeStaysUnderAPodThatCannotRestart(t *testing.T) {
	c := withDatabase(t, 2, pod(t, "web", withVolume), pod(t, "reader", "  containers: {app: {image: localhost/hello:1, mounts: {v: {path: /v, volume: web-data}}}}\n"))
	home, _ := c.data("web-data")
	c.write(1, pod(t, "reader", "  containers: {app: {image: localhost/missing:1}}\n"))
	c.drain(home)
	if got := c.status(1, "web").String("status.machine"); got != home {
		t.Errorf("the pod went from %s to %s", home, got)
	}
}

// The pods of a deleted deployment are deleted a moment later, by its executor.
func TestVolumeCanBeDeletedRightAfterItsUser(t *testing.T) {
	made := deploy(t, "web", withVolume)
	data := Edit{Kind: EditDelete, Key: volume.Key("default", "web-0-data")}
	for i := range 3 {
		c := withDatabase(t, 3, made)
		if a := c.write(1, data); a.Err == nil || !strings.Contains(a.Err.Message, "is used by deployment/web") {
			t.Fatalf("deleting a volume in use gives %v", a.Err)
		}

		n := c.cores[i]
		n.answer = nil
		n.core.Step(c.now, Write{Request: 1, Author: "user:alice", Edits: []Edit{{Kind: EditDelete, Key: made.Key}}})
		c.turn(n)
		n.core.Step(c.now, Write{Request: 2, Author: "user:alice", Edits: []Edit{data}})
		c.run(4 * time.Second)
		if len(n.answer) != 2 || n.answer[0].Err != nil || n.answer[1].Err != nil {
			t.Errorf("m%d answers %+v", i+1, n.answer)
		}
	}
}
