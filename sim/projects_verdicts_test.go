package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/peer"
)

// wantStanding checks the verdict for a person who waits for a revision, and has seen no progress for some time.
func (f *following) wantStanding(r projects.Revision, p projects.Patience, state verdict.State, reason string) {
	f.t.Helper()
	p.IsAttended, p.Limit = true, 5*time.Minute
	got := projects.Standing(f.leader().core, rolloutOf(r), p)
	if got.State != state || !strings.Contains(got.Reason, reason) {
		f.t.Fatalf("with %+v, the verdict is %+v; want %q because of %q", p, got, state, reason)
	}
}

// rolloutOf returns the rollout that a command follows after it has written a revision.
func rolloutOf(r projects.Revision) projects.Rollout {
	of := projects.Rollout{Set: r.Set, Revs: map[api.Key]string{}}
	for _, p := range r.Parts {
		of.Revs[p.Key] = p.History.RevName(p.Change)
	}
	return of
}

func (f *following) newest() projects.Revision {
	all := f.revisions()
	return all[len(all)-1]
}

// runUnjudged runs the containers, but not the follower.
func (f *following) runUnjudged(seconds int) {
	for range seconds {
		for _, m := range f.running() {
			for _, id := range sortedIDs(m.host.pods) {
				f.runContainer(m, id)
			}
		}
		f.runFor(time.Second)
	}
}

func TestACommandLearnsThatItsChangeWasReplaced(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), "", ""))
	f.ship(f.leader(), withoutJobs(built(1), "", ""))
	own := f.newest()

	f.patch("web", "spec.containers.app.env.OTHER", "field")
	f.runUnjudged(20)
	f.wantStanding(own, projects.Patience{}, verdict.Works, "")

	f.patch("web", "spec.containers.app.image", built(2))
	f.wantStanding(own, projects.Patience{}, verdict.Replaced, "deployment/web")

	f.write(f.leader(), peer.Edit{Kind: peer.EditDelete, Key: followerKey})
	f.wantStanding(own, projects.Patience{}, verdict.Replaced, "deployment/web")
}

func TestACrashLoopIsExcusedOnlyWhileOtherWorkloadsChange(t *testing.T) {
	for specs, state := range map[string]verdict.State{
		withoutJobs(built(1), "", ""):                             verdict.RollingOut,
		withoutJobs(built(1), "dependsOn: [deployment/web],", ""): verdict.Failed,
	} {
		f := emptyProject(t, 7)
		f.broken, f.brokenIn = 1, "web"
		f.ship(f.leader(), strings.ReplaceAll(specs, "containers: {app: {", "containers: {app: {probes: {readiness: {exec: [check]}}, "))
		f.runUnjudged(40)

		f.wantStanding(f.newest(), projects.Patience{}, state, "")
		f.wantStanding(f.newest(), projects.Patience{Idle: 61 * time.Second}, verdict.Failed, "deployment/web: it keeps failing")
	}
}

func TestAMissingImageFailsARolloutOnlyIfThatIsAskedFor(t *testing.T) {
	f := emptyProject(t, 7)
	f.ship(f.leader(), withoutJobs("localhost/missing:1", "", ""))
	f.runUnjudged(60)
	f.wantStanding(f.newest(), projects.Patience{NeedsImages: true}, verdict.Failed, "it can't start")
	f.wantStanding(f.newest(), projects.Patience{}, verdict.Waiting, "")
	f.wantStanding(f.newest(), projects.Patience{Idle: time.Hour}, verdict.TimedOut, "no progress")

	later := projects.Rollout{Workloads: []api.Key{followerKey}, Since: f.leader().clock()}
	patience := projects.Patience{IsAttended: true, NeedsImages: true, Limit: time.Hour}
	if got := projects.Standing(f.leader().core, later, patience); got.State != verdict.Waiting {
		t.Errorf("earlier attempts give %+v, although the image may have been loaded since", got)
	}

	f.machines[2].cutPower()
	f.runUnjudged(20)
	if got := f.newest().Judge(f.leader().core, patience); got.State.HasFailed() {
		t.Errorf("got %+v, although a silent machine may have the image", got)
	}
}

// tiedTo returns a deployment that can't go back by itself, and whose pod waits for a machine.
func tiedTo(name, machine string, build int) string {
	return "{kind: Deployment, name: " + name + ", spec: {surge: 0, unavailable: 1, rollback: 0s, onLoss: wait, " +
		"require: {node.hostname: " + machine + "}, " +
		"containers: {app: {image: '" + built(build) + "'}}}}\n---\n"
}

func TestASilentMachineSuspendsNoVerdictOnOtherPods(t *testing.T) {
	for _, broken := range []int{-1, 1} {
		f := emptyProject(t, 7)
		f.ship(f.leader(), tiedTo("web", "m1", 0)+tiedTo("worker", "m3", 0))
		f.runRounds(2)
		f.machines[2].cutPower()
		f.runRounds(1)

		f.broken = broken
		f.ship(f.leader(), tiedTo("web", "m1", 1)+tiedTo("worker", "m3", 1))
		f.runRounds(4)
		if broken < 0 {
			f.wantStanding(f.newest(), projects.Patience{Idle: time.Hour}, verdict.Unconfirmed, "deployment/worker")
		} else if end := f.newest().End(f.leader().core); !strings.Contains(end.Detail, "deployment/web") {
			t.Errorf("the recorded outcome is %+v, want the failure of web", end)
		}
	}
}

func TestADeployGoesBackAfterALongRollbackTime(t *testing.T) {
	specs := func(image string) string { return withoutJobs(image, "rollback: 20m, "+withVolume, mountsData) }
	f := newFollowing(t, specs(built(0)))
	f.after(2, 0, []int{0, 0})

	f.ship(f.leader(), strings.Replace(specs("localhost/missing:1"), "localhost/missing:1", built(0), 1))
	own := f.newest()
	f.runRounds(23)
	if end := own.End(f.leader().core); end.Outcome != verdict.Undone {
		t.Errorf("the recorded outcome is %+v, want that it is undone", end)
	}
}
