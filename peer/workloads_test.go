package peer

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

func withJob(t *testing.T, fields string, exit *uint32) *cluster {
	c := newCluster(t, 1)
	c.cores[0].host.exit = exit
	c.run(3 * time.Second)
	c.mustApply(1, "{kind: Job, name: j, spec: {containers: {app: {image: localhost/hello:1}}, "+fields+"}}")
	return c
}

// runs describes the job after some time.
func (c *cluster) runs(after time.Duration) string {
	c.now = c.now.Add(after)
	c.run(time.Second)
	seen, _ := c.cores[0].core.See(api.Key{Kind: "Job", Namespace: "default", Name: "j"})
	text, status := fmt.Sprintf("%s, %d starts:", seen.Eval.Verdict, c.starts()), seen.Object.Status()
	for _, name := range status.Keys("status.runs") {
		text += " " + strings.TrimPrefix(name, "20260101t") + " " + status.String("status.runs."+name+".state")
	}
	return text
}

func TestJobRuns(t *testing.T) {
	const hourly = `schedule: "0 * * * *", `
	good, bad := new(uint32(0)), new(uint32(3))
	for _, tt := range []struct {
		fields  string
		exit    *uint32 // nil: the pods never end
		minutes []int
		want    string
	}{
		{"completions: 5, parallel: 2", good, []int{1}, "converged, 5 starts: rev1 succeeded"},
		{"completions: 5, parallel: 2", nil, []int{60}, "progressing, 2 starts: rev1 running"},
		{"completions: 5", bad, []int{1}, "failed, 1 starts: rev1 failed"},
		{"retries: 2", bad, []int{1}, "progressing, 2 starts: rev1 running"},
		{"retries: 2", bad, []int{1, 1, 1}, "failed, 3 starts: rev1 failed"},
		{"deadline: 1m", nil, []int{1}, "failed, 1 starts: rev1 failed"},
		{hourly + "manual: true", good, []int{60}, "converged, 0 starts:"},
		{hourly + "overlap: skip", nil, []int{60, 60}, "progressing, 1 starts: 0100 running"},
		{hourly + "overlap: queue", nil, []int{60, 60}, "progressing, 1 starts: 0100 running 0200 queued"},
		{hourly + "overlap: queue, deadline: 90m", nil, []int{60, 60, 31}, "progressing, 2 starts: 0100 failed 0200 running"},
		{hourly + "overlap: replace", nil, []int{60, 60}, "progressing, 2 starts: 0100 replaced 0200 running"},
		{hourly + "missed: once", good, []int{210}, "converged, 1 starts: 0300 succeeded"},
		{hourly + "missed: skip", good, []int{210, 30}, "converged, 1 starts: 0400 succeeded"},
		{hourly + "retries: 0", good, []int{60, 60, 60, 60, 60}, "converged, 5 starts: 0300 succeeded 0400 succeeded 0500 succeeded"},
	} {
		c, got := withJob(t, tt.fields, tt.exit), ""
		for _, m := range tt.minutes {
			got = c.runs(time.Duration(m) * time.Minute)
		}
		if got != tt.want {
			t.Errorf("%s after %v minutes:\ngot  %s\nwant %s", tt.fields, tt.minutes, got, tt.want)
		}
	}
}

func TestEditReplacesARunThatCannotStart(t *testing.T) {
	c := withJob(t, "require: {disk: ssd}", new(uint32))
	c.mustApply(1, "{kind: Job, name: j, spec: {containers: {app: {image: localhost/hello:1}}}}")
	if got, want := c.runs(0), "converged, 1 starts: rev1 replaced rev2 succeeded"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func (c *cluster) patchJob(path, value string) {
	c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Job", Namespace: "default", Name: "j"}, Fields: api.Fields{path: value}})
}

func TestACanceledRunStopsAndTheScheduleGoesOn(t *testing.T) {
	c := withJob(t, `schedule: "0 * * * *", retries: 3`, nil)
	c.runs(time.Hour)
	c.patchJob("lifecycle.cancel", api.List("20260101t0100"))
	if got := c.runs(time.Minute); got != "failed, 1 starts: 0100 failed" || len(c.cores[0].host.pods) > 0 {
		t.Errorf("%s, and %d pods run", got, len(c.cores[0].host.pods))
	}
	if got := c.runs(time.Hour); got != "progressing, 2 starts: 0100 failed 0200 running" {
		t.Error(got)
	}
}

func TestAPodWaitsForTheFirstRunOfAManualJob(t *testing.T) {
	c := withJob(t, "manual: true", new(uint32))
	if c.write(1, pod(t, "client", hello+"  restart: never\n  dependsOn: [job/j]\n")); c.starts() != 0 {
		t.Fatal("the pod has started")
	}
	if c.patchJob("lifecycle.run", "1"); c.runs(0) != "converged, 2 starts: run1 succeeded" {
		t.Error(c.runs(0))
	}
}

func TestAScheduledRunSurvivesAnEvenPartition(t *testing.T) {
	for other := 2; other <= 4; other++ {
		c := newCluster(t, 4)
		for _, n := range c.cores {
			n.host.exit = new(uint32)
		}
		c.run(10 * time.Second)
		c.mustApply(1, `{kind: Job, name: j, spec: {schedule: "1 * * * *", containers: {app: {image: localhost/hello:1}}}}`)
		c.cutOff(1, other)
		c.run(time.Minute)
		c.mend()
		if c.run(20 * time.Second); c.runs(0) != "converged, 1 starts: 0001 succeeded" {
			t.Errorf("m1 with m%d: %s", other, c.runs(0))
		}
	}
}

func (c *cluster) label(machine, name, value string) {
	c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Machine", Name: machine}, Fields: api.Fields{"spec.labels." + name: api.Str(value)}})
}

func TestOnePodPerMachine(t *testing.T) {
	c := withDatabase(t, 3, deploy(t, "web", hello))
	for _, step := range []struct {
		do   func()
		want string
	}{
		{func() { c.write(1, deploy(t, "web", hello+"  perMachine: true\n")) }, "m1 m2 m3"},
		{func() { c.drain("m1") }, "m2 m3"},
		{func() { c.resume("m1") }, "m1 m2 m3"},
		{func() { c.write(1, deploy(t, "web", hello+"  perMachine: true\n  require: {disk: ssd}\n")) }, ""},
		{func() { c.label("m2", "disk", "ssd") }, "m2"},
		{func() { c.write(1, deploy(t, "web", hello+"  replicas: 2\n  require: {disk: ssd}\n")) }, "m2 m2"},
	} {
		if step.do(); c.machines() != step.want {
			t.Fatalf("the pods are on %q, want %q", c.machines(), step.want)
		}
		c.wantVerdict(1, map[bool]lifecycle.State{false: lifecycle.Converged, true: lifecycle.Blocked}[step.want == ""])
	}
}

func TestSpreadOverZones(t *testing.T) {
	c := newCluster(t, 4)
	c.run(3 * time.Second)
	for i, zone := range []string{"a", "b", "b", "b"} {
		c.label(fmt.Sprint("m", i+1), "zone", zone)
	}
	if c.write(1, deploy(t, "web", hello+"  replicas: 4\n  spread: zone\n")); strings.Count(c.machines(), "m1") != 2 {
		t.Errorf("the pods are on %s", c.machines())
	}
}

// Each of several bad revisions returns to the last good one, on which other pods can still depend.
func TestFailedRolloutGoesBack(t *testing.T) {
	spec := func(image string) Edit {
		return deploy(t, "web", "  surge: 0\n  unavailable: 1\n  rollback: 10s\n  containers: {app: {image: localhost/"+image+"}}\n")
	}
	c := withDatabase(t, 2, spec("hello:1"))
	retry := Edit{Kind: EditPatch, Key: spec("x").Key, Fields: api.Fields{"lifecycle.retry": "1"}}
	for _, edit := range []Edit{spec("missing:1"), spec("foreign:1"), retry} {
		if c.write(1, edit); c.deployment(1).Object.Results["pods"].Code != "" {
			t.Fatal("the revision had no time")
		}
		c.run(10 * time.Second)
		c.wantVerdict(2, lifecycle.Failed)
		if r := c.deployment(2).Object.Results["pods"]; !strings.Contains(r.Message, "back at revision 1: pod/web-") || r.Outputs.Int("status.slots.0.running") != 1 {
			t.Fatal(r.Message, r.Outputs)
		}
	}
	if c.write(1, pod(t, "client", hello+"  dependsOn: [deployment/web]\n")); !c.status(1, "client").Bool("status.ready") {
		t.Error("a pod waits for the deployment")
	}
	c.write(1, spec("hello:2"))
	c.wantVerdict(1, lifecycle.Converged)

	c.run(time.Minute) // the trial is over
	for _, n := range c.cores {
		n.host.failing = errors.New("broken")
		c.restart(n.i)
	}
	if c.run(30 * time.Second); c.deployment(1).Object.Status().Has("status.trial.failure") {
		t.Error("a revision that had passed was rolled back")
	}
}

func TestRolloutWaitsForItsMigration(t *testing.T) {
	c := withJob(t, "retries: 0", new(uint32))
	const job = "{kind: Job, name: j, spec: {%s containers: {app: {image: localhost/hello:2}}}}"
	const web = "{kind: Deployment, name: web, spec: {surge: 0, unavailable: 1, dependsOn: [job/j], containers: {app: {image: localhost/hello:%d}}}}"
	updated := func() int64 { c.run(time.Second); return c.deployment(1).Object.Status().Int("status.updated") }
	c.run(time.Second)
	c.cores[0].host.exit = nil
	c.mustApply(1, fmt.Sprintf(web, 1))
	if c.mustApply(1, fmt.Sprintf(web+"\n---\n"+job, 2, "require: {disk: ssd},")); updated() != 0 {
		t.Fatal("the pod has changed before the job has run")
	}
	c.cores[0].host.exit = new(uint32)
	if c.mustApply(1, fmt.Sprintf(job, "")); updated() != 1 {
		t.Error("the pod has not changed after the job")
	}
}

func TestADeploymentThatLacksSomePodsIsUp(t *testing.T) {
	c := withDatabase(t, 3, deploy(t, "web", hello+"  perMachine: true\n"))
	c.cutOff(3)
	c.run(time.Minute)
	if c.write(1, pod(t, "client", hello+"  dependsOn: [deployment/web]\n")); !c.status(1, "client").Bool("status.ready") {
		t.Error("a pod waits for the deployment")
	}
}

func TestARenamedDatabaseWaitsForTheOldOne(t *testing.T) {
	const spec = "  containers: {app: {image: localhost/hello:1, mounts: {data: {volume: data, path: /data}}}}\n"
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	c.mustApply(1, "{kind: Volume, name: data, spec: {type: directory}}")
	old := deploy(t, "db", spec)
	c.write(1, old)
	c.cores[0].host.stuck = errors.New("still stopping")
	c.write(1, deploy(t, "web", spec), Edit{Kind: EditDelete, Key: old.Key})
	if c.run(time.Second); len(c.cores[0].host.pods) != 1 {
		t.Errorf("%d pods run with the volume", len(c.cores[0].host.pods))
	}
	c.cores[0].host.stuck = nil
	c.run(10 * time.Second)
	c.wantVerdict(1, lifecycle.Converged)
}

func TestExitBeforeTheStartIsRecorded(t *testing.T) {
	c := newCluster(t, 1)
	n := c.cores[0]
	n.host.started = func(p host.PodSandbox) {
		n.host.exit, n.host.started = new(uint32), nil
		n.core.Step(c.now, engine.Again{Key: podKey(p.Name), Step: "container"})
	}
	c.run(3 * time.Second)
	if c.write(1, pod(t, "web", hello+"  restart: never\n")); c.status(1, "web")["status.running"] != "false" {
		t.Error("the pod still seems to run")
	}
}

func TestALargeDeploymentConverges(t *testing.T) {
	c := withDatabase(t, 2, deploy(t, "web", "  replicas: 300\n  containers: {app: {image: localhost/hello:1}}\n"))
	c.wantVerdict(1, lifecycle.Converged)
}

func TestARolloutGivesAProgramTimeToExit(t *testing.T) {
	spec := hello + "  replicas: 3\n  surge: 0\n  unavailable: 1\n"
	c := withDatabase(t, 2, deploy(t, "web", spec))
	var starts []time.Time
	for _, n := range c.cores {
		n.host.clock, n.host.started = &c.now, func(host.PodSandbox) { starts = append(starts, c.now) }
	}
	c.write(1, deploy(t, "web", strings.Replace(spec, "hello:1", "hello:2", 1)))
	if c.wantVerdict(1, lifecycle.Converged); len(starts) != 3 || starts[2].Sub(starts[0]) < 2*time.Second {
		t.Errorf("the pods started at %v", starts)
	}
}

func TestASilentMachineDoesNotProlongATrial(t *testing.T) {
	c := withDatabase(t, 3, deploy(t, "web", hello+"  perMachine: true\n"))
	c.cutOff(3)
	c.write(1, deploy(t, "web", strings.Replace(hello, "hello:1", "hello:2", 1)+"  perMachine: true\n"))
	if c.run(10 * time.Second); !c.deployment(1).Object.Status().Has("status.trial.complete") {
		t.Error(c.deployment(1).Object.Status())
	}
}

func TestASiteCannotTakeTheHostOfAnother(t *testing.T) {
	site := func(name, host string) string {
		return fmt.Sprintf("---\n{kind: Site, name: %s, spec: {hosts: [%s], to: \"web:80\"}}\n", name, host)
	}
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	c.mustApply(1, site("shop", "shop.example"))
	if a := c.apply(1, site("aaa", "shop.example")); a.Err == nil || !strings.Contains(a.Err.Message, "site/shop") {
		t.Errorf("got %v", a.Err)
	}
	c.mustApply(1, site("aaa", "shop.example")+site("shop", "old.example")+site("rest", ""))
	if a := c.apply(1, site("blog", "")); a.Err == nil || !strings.Contains(a.Err.Message, "site/rest; give each site its own spec.hosts") {
		t.Errorf("got %v", a.Err)
	}
}

func TestPlanOfADeploymentCoversItsPods(t *testing.T) {
	const spec = `{kind: Deployment, name: web, spec: {replicas: 3, %s containers: {app: {image: localhost/hello:1, env: {A: "%s"}}}}}`
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	c.mustApply(1, fmt.Sprintf(spec, "", "a"))
	c.run(10 * time.Second)
	for want, text := range map[string]string{
		"its pods (3) restart; 1 more may run": fmt.Sprintf(spec, "", "b"),
		"its pods (3) keep running":            fmt.Sprintf(spec, "labels: {a: b},", "a"),
		"secret/nosuch, which does not exist":  fmt.Sprintf(spec, "", "${secret/nosuch:a}"),
	} {
		if plans, err := c.cores[0].core.Plan("user:alice", c.edits(1, text)); err != nil || !strings.Contains(fmt.Sprint(plans[0].Concerns), want) {
			t.Errorf("got %q, %v; want %q", plans[0].Concerns, err, want)
		}
	}
}

func TestADeploymentWhosePodHasCompletedIsUp(t *testing.T) {
	for exit, up := range map[uint32]bool{0: true, 3: false} {
		c := newCluster(t, 1)
		c.cores[0].host.exit = &exit
		c.run(3 * time.Second)
		c.mustApply(1, "{kind: Deployment, name: setup, spec: {restart: never, containers: {app: {image: localhost/hello:1}}}}")
		c.run(10 * time.Second)
		c.mustApply(1, "{kind: Pod, name: web, spec: {restart: never, dependsOn: [deployment/setup], containers: {app: {image: localhost/hello:1}}}}")
		if c.run(10 * time.Second); (c.starts() == 2) != up {
			t.Errorf("after exit code %d, there were %d starts", exit, c.starts())
		}
	}
}
