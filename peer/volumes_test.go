package peer

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/replica"
)

const withVolume = hello + "  volumes: {data: {type: directory}}\n"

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

// volumePath returns the machine and directory of a pod's volume.
func (c *cluster) volumePath(name string) string {
	status := c.status(1, name)
	return status.String("status.machine") + ":" + status.String("status.volumes.data")
}

// A pod stays on the machine with its volumes, even if that machine no longer suits it.
func TestPodStaysWithItsVolumes(t *testing.T) {
	for name, leave := range map[string]func(c *cluster, home string){
		"label": func(c *cluster, _ string) { c.write(1, pod(t, "web", withVolume+"  require: {disk: ssd}\n")) },
		"capacity": func(c *cluster, _ string) {
			c.write(1, pod(t, "web", strings.Replace(withVolume, "cpu: 100m", "cpu: 1900m", 1)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			c.run(3 * time.Second)
			c.write(1, pod(t, "web", withVolume))
			before := c.volumePath("web")
			home, _, _ := strings.Cut(before, ":")
			for _, n := range c.cores {
				if n.core.turn.Self.Name != home {
					c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Machine", Name: n.core.turn.Self.Name}, Fields: api.Fields{"spec.labels.disk": `"ssd"`}})
				} else {
					c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Machine", Name: home}, Fields: api.Fields{"spec.reserve.cpu": api.CPU(1000)}})
				}
			}
			leave(c, home)
			c.run(5 * time.Second)
			if after := c.volumePath("web"); after != before {
				t.Fatalf("the pod went from %s to %s", before, after)
			}
			seen, _ := c.cores[0].core.See(webKey)
			schedule, _ := seen.Eval.Step("schedule")
			if seen.Eval.Verdict != lifecycle.Blocked || schedule.Code != api.VolumesStay {
				t.Errorf("the pod is %s: %s %q", seen.Eval.Verdict, schedule.Code, schedule.Message)
			}
		})
	}
}

// A pod moves without its data once a person gives it other volumes.
func TestPodWithOtherVolumesMoves(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.write(1, pod(t, "web", withVolume))
	home := c.status(1, "web").String("status.machine")
	c.drain(home)
	c.write(1, pod(t, "web", strings.Replace(withVolume, "data:", "fresh:", 1)))
	c.run(3 * time.Second)
	if now := c.status(1, "web").String("status.machine"); now == home {
		t.Errorf("the pod is still on %s", now)
	}
}

// A pod that is created again after its deletion returns to its volumes, even if it belongs to a
// deployment that was deleted with it.
func TestDeletedPodComesBackToItsVolumes(t *testing.T) {
	for name, made := range map[string]Edit{
		"pod":        pod(t, "web", withVolume),
		"deployment": deploy(t, "web", "  containers: {app: {image: localhost/hello:1}}\n  volumes: {data: {type: directory}}\n"),
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			c.run(3 * time.Second)
			c.write(1, made)
			c.run(3 * time.Second)
			home := c.machines()
			c.write(1, Edit{Kind: EditDelete, Key: made.Key})
			c.run(3 * time.Second)
			c.drain(home)
			c.write(1, made)
			c.run(3 * time.Second)
			if now := c.machines(); now != "" {
				t.Fatalf("the pod began on %s, and its data is on %s", now, home)
			}
			c.resume(home)
			if now := c.machines(); now != home {
				t.Errorf("the pod is on %q, and its data is on %s", now, home)
			}
		})
	}
}

// A deployment's pod returns to its volumes however long it was gone, and within a day of the deployment's deletion.
func TestStoppedDeploymentComesBackToItsVolumes(t *testing.T) {
	c := newCluster(t, 2)
	c.retention = replica.Retention{Every: time.Second, Hold: time.Second}
	c.restart(1)
	c.restart(2)
	c.run(3 * time.Second)
	made := deploy(t, "web", "  containers: {app: {image: localhost/hello:1}}\n  volumes: {data: {type: directory}}\n")
	c.write(1, made)
	home := c.machines()
	pass := func(d time.Duration) {
		c.now = c.now.Add(d)
		c.run(10 * time.Second)
	}
	for _, deleted := range []bool{false, true} {
		c.patch(1, api.Fields{"spec.replicas": api.Int(0)})
		pass(48 * time.Hour)
		if deleted {
			c.write(1, Edit{Kind: EditDelete, Key: made.Key})
			pass(time.Hour)
		}
		c.drain(home)
		c.write(1, made)
		if now := c.machines(); now != "" {
			t.Fatalf("the pod began on %s, and its data is on %s", now, home)
		}
		if c.resume(home); c.machines() != home {
			t.Fatalf("the pod is on %q, and its data is on %s", c.machines(), home)
		}
	}
	c.write(1, Edit{Kind: EditDelete, Key: made.Key})
	pass(48 * time.Hour)
	if _, names := c.cores[0].counts(); names != 0 {
		t.Errorf("%d pods of the deleted deployment are still known", names)
	}
}

// A pod that moved while its spec lacked a volume returns to that volume when the edit is undone.
func TestPodComesBackToADroppedVolume(t *testing.T) {
	for name, edits := range map[string][]string{
		"dropped": {hello},
		"renamed": {strings.Replace(withVolume, "data:", "fresh:", 1), strings.Replace(withVolume, "data:", "fresh: {type: directory}, data:", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 2)
			c.run(3 * time.Second)
			c.write(1, pod(t, "web", withVolume))
			home, before := c.machines(), c.volumePath("web")
			c.drain(home)
			for _, spec := range edits {
				c.write(1, pod(t, "web", spec))
				c.resume(home)
				if c.machines() == home || c.status(1, "web").Has("status.volumes.data") {
					t.Fatalf("the volume was %s, and is %s with\n%s", before, c.volumePath("web"), spec)
				}
			}
			c.write(1, pod(t, "web", withVolume))
			if after := c.volumePath("web"); after != before {
				t.Errorf("the volume was %s, and is %s", before, after)
			}
		})
	}
}

// Volumes block the drain and not their pod, which must be able to start after a reboot.
func TestPodWithVolumesRunsOnADrainedMachine(t *testing.T) {
	c := newCluster(t, 2)
	c.run(3 * time.Second)
	c.write(1, pod(t, "web", withVolume))
	home := c.machines()
	c.drain(home)
	c.restart(1)
	c.restart(2)
	c.run(5 * time.Second)
	if seen, _ := c.cores[0].core.See(webKey); seen.Eval.Verdict != lifecycle.Converged || c.machines() != home {
		t.Errorf("the pod is %s on %s, and its data is on %s", seen.Eval.Verdict, c.machines(), home)
	}
	m, _ := c.cores[0].core.See(api.Key{Kind: "Machine", Name: home})
	if s, _ := m.Eval.Step(api.TargetDrained); m.Eval.Verdict != lifecycle.Blocked || s.Code != api.VolumesStay {
		t.Errorf("the machine is %s: %s %q", m.Eval.Verdict, s.Code, s.Message)
	}
}

// Later pods of a deployment know where a dropped volume is.
func TestDroppedVolumeOutlivesItsPod(t *testing.T) {
	const spec = "  containers: {app: {image: localhost/hello:1}}\n"
	with, without := deploy(t, "web", spec+"  volumes: {data: {type: directory}}\n"), deploy(t, "web", spec)
	for _, end := range []Edit{{Kind: EditDelete, Key: with.Key}, deploy(t, "web", spec+"  replicas: 0\n")} {
		c := newCluster(t, 2)
		c.retention = replica.Retention{Every: time.Second, Hold: time.Second}
		c.restart(1)
		c.restart(2)
		c.run(3 * time.Second)
		c.write(1, with)
		home := c.machines()
		c.drain(home)
		for _, e := range []Edit{without, end, without, end, with} {
			c.write(1, e)
			c.run(10 * time.Second)
		}
		if c.resume(home); c.machines() != home {
			t.Errorf("the pod is on %q, and its data is on %s", c.machines(), home)
		}
	}
}
