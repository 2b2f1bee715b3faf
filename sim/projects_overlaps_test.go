package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/peer"
)

// These tests have a trial meet a person, a silent machine, or a slow job.

const mountsData = "mounts: {data: {path: /data}},"

func (f *following) wantObstacle(want string) {
	f.t.Helper()
	all := f.revisions()
	if got := all[1].Obstacle(f.leader().core); !strings.Contains(got, want) {
		f.t.Fatalf("the obstacle to undoing the deploy is %q, want %q", got, want)
	}
}

func (f *following) recordedOutcome(revision int) verdict.State {
	return projects.ReadNotes(peer.AuditTrail(f.leader().core)).End(f.revisions()[revision].Set).Outcome
}

func TestAStopHidesNoRunOfAnImage(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), withVolume, mountsData))
	f.runRounds(2)
	f.broken, f.brokenIn = 1, "web"
	f.ship(f.leader(), withoutJobs(built(1), withVolume, mountsData))
	f.runFor(10 * time.Second)
	f.patch("worker", "lifecycle.target", api.TargetStopped)
	f.after(4, 0, []int{0})
	f.wantOutcomes(verdict.Applied, verdict.Failed)
}

func TestASilentMachineMayRunTheImage(t *testing.T) {
	const pinned = withVolume + "require: {node.hostname: m3},"
	f := followingOn(t, 3, withoutJobs(built(0), pinned, mountsData))
	f.runRounds(2)
	f.machines[2].kill()
	f.ship(f.leader(), withoutJobs(built(1), pinned, mountsData))
	f.runFor(time.Minute)
	f.wantObstacle("the new image of deployment/worker may have run")
}

func TestAMigrationThatIsAboutToRunIsAnObstacle(t *testing.T) {
	f := newMigrated(t, 1)
	f.ship(f.leader(), migrated(built(1), ""))
	f.wantObstacle("job/migrate still runs")
}

func TestAConfigOfSomeoneElseUndoesNoDeploy(t *testing.T) {
	const uses = `env: {LEVEL: "${config/app:level}"},`
	f := newFollowing(t, withoutJobs(built(0), "", uses)+"\n---\n{kind: Config, name: app, spec: {values: {level: info}}}")
	f.runRounds(2)
	f.ship(f.leader(), withoutJobs(built(1), "", uses))
	f.round()
	f.apply(f.leader(), "{kind: Config, name: app, spec: {values: {level: wrong}}}")
	f.broken, f.brokenIn = 1, "worker"
	f.runRounds(5)
	if all := f.revisions(); len(all) != 3 {
		t.Errorf("the project has %d revisions, want no way back after the third", len(all))
	}
	f.wantObstacle("someone has changed config/app")
}

func TestAnAppWhoseValuesStayIsNoPartOfATrial(t *testing.T) {
	specs := func(values string) string {
		const uses = `env: {LEVEL: "${config/app:level}"},`
		return withoutJobs(built(0), "", uses) + "\n---\n{kind: Config, name: app, spec: {values: {" + values + "}}}"
	}
	f := newFollowing(t, specs("level: info"))
	f.runRounds(2)
	f.broken, f.brokenIn = 0, "worker"
	f.patch("worker", "lifecycle.target", api.TargetStopped)
	f.runRounds(2)
	f.patch("worker", "lifecycle.target", api.TargetReady)
	f.ship(f.leader(), specs("level: info, other: new"))
	f.runRounds(5)
	f.wantOutcomes(verdict.Applied, verdict.Works)
}

func TestAConcurrentEditIsNotUndone(t *testing.T) {
	f := followingOn(t, 3, withoutJobs(built(0), "", ""))
	f.runRounds(2)
	scale := peer.Edit{Kind: peer.EditPatch, Key: followerKey, Fields: api.Fields{"spec.replicas": api.Int(2)}}
	f.machines[1].post(peer.Write{Author: "user:bob", Edits: []peer.Edit{scale}})
	f.ship(f.leader(), withoutJobs(built(1), "", ""))

	for _, r := range f.revisions()[1:] {
		if obstacle := r.Obstacle(f.leader().core); !strings.Contains(obstacle, "someone has changed deployment/web") {
			t.Errorf("the obstacle to undoing the change of %s is %q", r.Parts[0].Author, obstacle)
		}
	}
}

func TestATrialThatNobodyHasFollowedIsNotUndone(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), "", ""))
	f.runRounds(2)
	f.ship(f.leader(), withoutJobs(built(1), "", ""))
	f.runFor(20 * time.Minute) // as under a voter of an earlier release
	f.broken = 1
	f.runContainer(f.leader(), sortedIDs(f.leader().host.pods)[0])
	f.after(6, 0, []int{1, 1})
	f.wantOutcomes(verdict.Applied, verdict.Failed)
}

func TestAnApplyThatWasRepairedHasWorked(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), "", ""))
	f.apply(f.leader(), withoutJobs(built(1), "", ""))
	change, fault := f.revisions()[1].Fail(f.leader().core, "its image was not loaded yet", false)
	if fault != nil || f.commit(t.Context(), change, nil) != nil {
		t.Fatal(fault)
	}
	f.runRounds(3)

	f.apply(f.leader(), withoutJobs(built(2), "", ""))
	f.rollBack("")
	f.after(2, 0, []int{1, 1})
}

func TestTheCrashesOfTheRevisionBeforeFailNoDeploy(t *testing.T) {
	web := func(build int) string {
		return fmt.Sprintf("{kind: Deployment, name: web, spec: {replicas: 3, containers: {app: {image: %q}}}}", built(build))
	}
	f := newFollowing(t, web(0))
	f.runRounds(2)
	f.broken = 0
	f.runRounds(2)

	f.ship(f.leader(), web(1))
	for range 40 { // more often than a round, to see the first moment of each pod
		f.runFor(250 * time.Millisecond)
		f.trials.Round(t.Context())
	}
	f.after(4, 0, []int{1, 1, 1})
	f.wantOutcomes(verdict.Applied, verdict.Works)
}

func TestStoppingAnAppThatFailsDoesNotProveItsUpdate(t *testing.T) {
	f := newFollowing(t, follower("db", updatesOften+withVolume, mountsData)+follower("web", updatesOften, ""))
	f.build, f.broken, f.brokenIn = 1, 1, "db"
	f.after(6, 1, []int{1, 1}, update.CodePaused, update.CodePaused)
	f.patch("db", "lifecycle.target", api.TargetStopped)
	f.after(4, 1, []int{1}, update.CodePaused, update.CodePaused)
	f.wantOutcomes(verdict.Applied, verdict.Failed)
}

func TestAStoppedPodHidesNoRunOfAnImage(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), withVolume, mountsData))
	f.runRounds(2)
	f.ship(f.leader(), withoutJobs(built(1), withVolume, mountsData))
	f.runFor(10 * time.Second)

	pod := f.leader().core.Objects("Pod")[1].Key
	f.write(f.leader(), peer.Edit{Kind: peer.EditPatch, Key: pod, Fields: api.Fields{"lifecycle.target": api.Str(api.TargetStopped)}})
	f.wantObstacle("the new image of deployment/worker may have run")
}

func TestAnUpdateThatComesBackIsFollowedAgain(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	f.build = 1
	change, err := f.updater.Plan(t.Context(), followerKey)
	change.Record.TrialMs = 1
	if err != nil || f.commit(t.Context(), change, nil) != nil {
		t.Fatal(err)
	}
	f.round()
	f.rollBack("1")
	f.round()
	f.rollBack("2")

	f.build = 2
	f.after(6, 2, []int{2})
}

func TestADeployWhoseAppIsStoppedBeforeItFailsHasNotWorked(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), "", ""))
	f.runRounds(2)
	f.ship(f.leader(), withoutJobs(built(1), "", ""))
	f.round()
	f.patch("worker", "lifecycle.target", api.TargetStopped)
	f.runRounds(4)
	if got := f.recordedOutcome(1); got == verdict.Worked {
		t.Errorf("the outcome is %q, although the worker has hardly run", got)
	}
}

func TestAnUndoneDeployLeavesNoVariablesForTheNext(t *testing.T) {
	inventory := func(values string) string {
		return fmt.Sprintf("{kind: Config, name: %s, spec: {values: {%s}}}", config.Inventory, values)
	}
	f := newFollowing(t, migrated(built(0), "")+inventory("objects: old"))
	f.runRounds(2)
	f.broken = 1
	f.ship(f.leader(), migrated(built(1), "")+inventory("objects: new, variables: failed"))
	f.after(3, 0, []int{0, 0})

	o, _ := f.leader().core.Cluster(nil).Object(config.Key(api.DefaultNamespace, config.Inventory))
	if o.Fields.Has(config.InventoryVariables) || o.Fields.String("spec.values.objects") != "new" {
		t.Errorf("the inventory is %v, want the new objects and no variables", o.Fields)
	}
}

func TestAnAppWithoutReplicasHoldsUpNoTrial(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), "replicas: 0,", ""))
	f.runRounds(2)
	f.ship(f.leader(), withoutJobs(built(1), "replicas: 0,", ""))
	f.runRounds(3)
	if got := f.recordedOutcome(1); got != verdict.Worked {
		t.Errorf("the recorded outcome is %q, want %q", got, verdict.Worked)
	}
}
