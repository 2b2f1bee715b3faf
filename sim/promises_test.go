package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/alerts/decide"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// pager follows a scenario as an alert does.
type pager struct {
	scenario
	tracker decide.Tracker
	entries []decide.Entry
	// The containers exit with code once they have run for life, unless that is 0.
	life time.Duration
	code uint32
	// warned holds the IDs of all problems that were ever more than a notice.
	warned map[string]bool
	// observed holds the findings of the machines.
	observed []finding.Finding
}

func newPager(t *testing.T, machines int, specs string) *pager {
	return &pager{scenario: newScenario(t, machines, specs), warned: map[string]bool{}}
}

// expect lets some time pass, and checks the alert's news: "+" or "-", and the ID of a problem that has begun or ended.
func (p *pager) expect(d time.Duration, want ...string) {
	p.t.Helper()
	const step = 3 * time.Second
	var news []string
	for range d / step {
		p.endRuns()
		p.runFor(step)
		news = append(news, p.look()...)
	}
	if p.violation != nil || !slices.Equal(news, want) {
		p.t.Fatalf("the alert has sent %q, want %q; the problems are %q", news, want, p.machines[0].problems())
	}
}

func (p *pager) endRuns() {
	for _, m := range p.machines {
		for _, id := range sortedIDs(m.host.pods) {
			if c := m.host.pods[id].containers["app"]; p.life > 0 && m.clock().Sub(c.status.StartedAt) >= p.life {
				m.host.exit(m.host.pods[id], c, p.code)
			}
		}
	}
}

func (p *pager) look() (news []string) {
	m := p.machines[0]
	x := explain.NewExamination(explain.New(m.core, explain.Input{Now: m.clock(), Observed: p.observed}))
	for !x.Done() {
		x.Next()
	}

	look := decide.Look{At: m.clock(), Unknown: func(string, string) bool { return false }}
	for _, problem := range explain.Problems(x.Explainer, x.Seen) {
		look.Problems = append(look.Problems, decide.Problem{
			ID: problem.ID(), Cause: problem.CauseID(), Severity: problem.Severity, Selected: true,
		})
		if problem.Severity > finding.Notice {
			p.warned[problem.ID()] = true
		}
	}

	entries, _ := p.tracker.Observe(decide.Rules{Severity: finding.Warning, For: time.Minute, EndAfter: 10 * time.Second}, p.entries, look)
	p.entries = nil
	for _, e := range entries {
		if e.Ended != 0 {
			news = append(news, "-"+e.ID)
			continue
		}
		if e.Told == finding.None {
			news = append(news, "+"+e.ID)
		}
		e.Told = e.Severity
		p.entries = append(p.entries, e)
	}
	return news
}

func (p *pager) neverWarned() {
	p.t.Helper()
	if len(p.warned) > 0 {
		p.t.Fatalf("there were warnings: %v", p.warned)
	}
}

func (p *pager) cancel() {
	o := p.machines[0].core.Objects("Job")[0]
	p.write(p.machines[0], patch(o.Key, job.FieldCancel, api.List(job.Open(o.Status())...)))
}

func everyMinute(more string) string {
	return `{kind: Job, name: j, spec: {schedule: "* * * * *", ` + more + plain + "}}"
}

func TestAJobThatKeepsFailingIsOneAlert(t *testing.T) {
	for _, life := range []time.Duration{40 * time.Second, 100 * time.Second} {
		for _, overlap := range []string{"skip", "queue"} {
			p := newPager(t, 1, everyMinute("overlap: "+overlap+", "))
			p.life, p.code = life, 1
			p.expect(15*time.Minute, "+job/j:JobFailed")
			p.code = 0
			p.expect(5*time.Minute, "-job/j:JobFailed")
		}
	}
}

func TestSkippedOverlapsAreQuietUntilARunHangs(t *testing.T) {
	for _, overlap := range []string{"skip", "queue"} {
		p := newPager(t, 1, everyMinute("overlap: "+overlap+", "))
		p.life = 200 * time.Second
		p.expect(15 * time.Minute)
		p.neverWarned()

		p.life = 0
		p.expect(20*time.Minute, "+job/j:RunSkipped")

		p.cancel()
		p.life = 200 * time.Second
		p.expect(10*time.Minute, "-job/j:RunSkipped")
	}
}

func TestAFirstRunMayTakeLong(t *testing.T) {
	p := newPager(t, 1, strings.Replace(everyMinute(""), "*", "*/5", 1))
	p.life = 30 * time.Minute
	p.expect(75 * time.Minute)
	p.neverWarned()
}

func TestARareRunThatHangsAlertsAtTheFirstSkippedTime(t *testing.T) {
	p := newPager(t, 1, strings.Replace(everyMinute(""), "*", "0", 1))
	p.life = time.Minute
	p.expect(p.machines[0].core.Objects("Job")[0].Status().Time("status.next").Sub(p.machines[0].clock()) + 5*time.Minute)

	p.life = 0
	p.expect(110 * time.Minute)
	p.expect(10*time.Minute, "+job/j:RunSkipped")
}

func TestACancelNeitherBeginsNorEndsAnAlert(t *testing.T) {
	p := newPager(t, 1, everyMinute(""))
	cancelTwice := func() {
		p.life = 0
		for range 2 {
			p.expect(90 * time.Second)
			p.cancel()
		}
		p.expect(2 * time.Minute)
	}
	cancelTwice()
	p.neverWarned()

	p.life, p.code = 10*time.Second, 1
	p.expect(3*time.Minute, "+job/j:JobFailed")
	cancelTwice()

	p.life, p.code = 10*time.Second, 0
	p.expect(2*time.Minute, "-job/j:JobFailed")
}

func TestACopyThatStallsAndFailsIsOneAlert(t *testing.T) {
	for _, first := range []string{"CopyStale", api.StepFailed} {
		p := newPager(t, 2, `{kind: Pod, name: db, spec: {volumes: {data: {copies: 1, every: 10s}},
  containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}}}`)
		p.expect(time.Minute)

		v := volumeOn(p.machines[0])
		disk := &p.machines[v.Home()[1]-'1'].host.volumes
		stale := []finding.Finding{{Object: v.Key, Code: "CopyStale", Layer: finding.Fact, Machine: v.Home()}}
		reach := disk.Reach
		if first == api.StepFailed {
			disk.Reach = nil
		} else {
			p.observed = stale
		}
		p.expect(2*time.Minute, "+volume/db-data:"+first)

		p.observed, disk.Reach = stale, nil
		p.expect(5 * time.Minute)

		disk.Reach = reach
		p.runFor(5 * time.Minute)
		p.observed = nil
		p.expect(2*time.Minute, "-volume/db-data:"+first)
	}
}

func TestARunMayLastUntilItsDeadline(t *testing.T) {
	p := newPager(t, 1, everyMinute("deadline: 20m, "))
	p.expect(19 * time.Minute)
	p.expect(5*time.Minute, "+job/j:JobFailed")
}

func TestAScheduleWhosePodCannotStartIsOneAlert(t *testing.T) {
	p := newPager(t, 1, strings.Replace(everyMinute(""), "hello", "missing", 1))
	p.life = 10 * time.Second
	p.expect(20*time.Minute, "+job/j:ImageNotFound")
	p.apply(p.machines[0], everyMinute(""))
	p.expect(5*time.Minute, "-job/j:ImageNotFound")
}

func TestAnUnfinishedUpgradeIsOneAlert(t *testing.T) {
	p := newPager(t, 3, web)
	request := func(to, paused string) {
		var edits []peer.Edit
		for _, m := range p.machines {
			edit := patch(api.Key{Kind: "Machine", Name: m.name}, "lifecycle.upgrade.to", to)
			edit.Fields["lifecycle.upgrade.paused"] = paused
			edit.Fields["lifecycle.upgrade.request"] = api.Int(m.clock().UnixMilli())
			edits = append(edits, edit)
		}
		p.write(p.machines[0], edits...)
	}
	id := "machine/" + p.machines[0].name + ":UpgradePaused"

	request(`"9.0.0"`, "false")
	p.expect(5 * time.Minute)
	p.runFor(time.Hour)
	p.expect(2*time.Minute, "+"+id)

	request(`"9.0.0"`, "true")
	p.expect(2 * time.Minute)

	request(p.machines[0].core.Objects("Machine")[0].Status()["status.version"], "false")
	p.expect(2*time.Minute, "-"+id)
}

const queueWorkers = "{kind: Deployment, name: queue, spec: {replicas: 3, " + plain + "}}"

func TestAWorkerThatExitsAfterItsWorkRestartsAtOnce(t *testing.T) {
	p := newPager(t, 3, queueWorkers)
	p.life = 6 * time.Second
	for range 40 {
		p.expect(3 * time.Second)
		if running := len(p.hosts()); running != 3 {
			t.Fatalf("%d workers run", running)
		}
	}

	p.apply(p.machines[0], strings.Replace(queueWorkers, "hello:1", "hello:2", 1))
	p.expect(5 * time.Minute)
	p.neverWarned()
	p.wantImage(3, "hello:2")
}

func TestARolloutRejectsAServerThatSoonExitsWithZero(t *testing.T) {
	const server = `{kind: Deployment, name: web, spec: {containers: {app: {image: "localhost/hello:1", ports: {http: 80}}}}}`
	p := newPager(t, 1, server)
	p.life = 70 * time.Second
	p.expect(3 * time.Minute)
	p.neverWarned()

	p.apply(p.machines[0], strings.Replace(server, "hello:1", "hello:2", 1))
	p.life = 10 * time.Second
	p.expect(57 * time.Second)
	p.runFor(time.Minute)
	p.wantImage(1, "hello:1")
}

func TestAnExitWithZeroCountsAsARestartIfThePodWasNotReady(t *testing.T) {
	for restarts, probes := range []string{"", ", probes: {readiness: {exec: [check]}}"} {
		p := newPager(t, 1, `{kind: Pod, name: w, spec: {containers: {app: {image: "localhost/hello:1"`+probes+`}}}}`)
		m := p.machines[0]
		p.write(m, patch(m.core.Objects("Pod")[0].Key, "lifecycle.target", api.Str(api.TargetRunning)))
		p.runFor(time.Minute)
		p.life = time.Minute
		p.expect(9 * time.Second)

		status := m.core.Objects("Pod")[0].Status()
		if status.Int("status.containers.app.restarts") != int64(restarts) || status.Has(pod.FieldRecycled+".app") != (restarts == 0) {
			t.Errorf("with %q, the status is %v", probes, status)
		}
	}
}

func TestTheCrashesOfAWorkerEndAlthoughItKeepsRestarting(t *testing.T) {
	for code, life := range []time.Duration{time.Millisecond, 12 * time.Second} {
		p := newPager(t, 1, queueWorkers)
		p.life, p.code = life, uint32(code)
		p.expect(5*time.Minute, "+deployment/queue:ContainerExited")
		p.life, p.code = 12*time.Second, 0
		p.expect(12*time.Minute, "-deployment/queue:ContainerExited")
	}
}

func TestAKillForMemoryIsNamedForEachWorkload(t *testing.T) {
	const limited = `containers: {app: {image: "localhost/hello:1", resources: {memory: 64Mi}}}}}`
	for object, spec := range map[string]string{
		"job/x":        "{kind: Job, name: x, spec: {",
		"pod/x":        "{kind: Pod, name: x, spec: {restart: never, ",
		"deployment/x": "{kind: Deployment, name: x, spec: {restart: never, ",
	} {
		s := newScenario(t, 1, spec+limited)
		m := s.machines[0]
		for _, in := range m.host.pods {
			in.containers["app"].status.OOM = true
			m.host.exit(in, in.containers["app"], 137)
		}
		s.runFor(time.Minute)
		says(t, s.why(m, object), "container app was killed: it used more memory than its limit", "resources.memory")
		if code := m.core.Objects("Pod")[0].Results["ready"].Code; object != "job/x" && code != api.ContainerExited {
			t.Errorf("%s: the step has the code %q", object, code)
		}
	}
}
