package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/peer"
)

func withBuild(name, spec string, build int) string {
	return fmt.Sprintf("{kind: Deployment, name: %s, spec: {%s containers: {app: {image: %q}}}}\n---\n", name, spec, built(build))
}

// withTrials returns a project that runs some files, and whose deploys are on trial.
func withTrials(t *testing.T, text string) *following {
	f := emptyProject(t, 7)
	f.hasTrials = true
	f.begin(f.leader(), text)
	f.runRounds(2)
	return f
}

// begin deploys files, and returns the rollout that the command follows.
func (f *following) begin(at *machine, text string) projects.Rollout {
	files, before := f.versionOf(text), len(projects.Revisions(at.core, api.DefaultNamespace))
	f.deployWhole(at, files, false)
	f.runFor(time.Second)

	of := projects.Rollout{Revs: map[api.Key]string{}, Workloads: slices.SortedFunc(maps.Keys(files), api.Key.Compare)}
	of.Workloads = slices.DeleteFunc(of.Workloads, func(key api.Key) bool { return key.Kind == "Config" || key.Kind == "Secret" })
	if all := projects.Revisions(at.core, api.DefaultNamespace); len(all) > before {
		of.Set = all[len(all)-1].Set
	}
	for key := range files {
		seen, _ := at.core.See(key)
		of.Revs[key] = seen.Folded.Current()
	}
	return of
}

func (f *following) wantVerdict(of projects.Rollout, state verdict.State, reason string) {
	f.t.Helper()
	got := projects.Standing(f.leader().core, of, projects.Patience{IsAttended: true, Limit: 5 * time.Minute})
	if got.State != state || !strings.Contains(got.Reason, reason) {
		f.t.Fatalf("the verdict is %+v; want %q because of %q", got, state, reason)
	}
}

func webAndWorker(web, worker int) string {
	return withBuild("web", "", web) + withBuild("worker", "", worker)
}

func TestAnUndoTearsNoLaterDeploy(t *testing.T) {
	f := withTrials(t, webAndWorker(0, 0))
	f.broken, f.brokenIn = 1, "web"
	first := f.begin(f.leader(), webAndWorker(1, 0))
	second := f.begin(f.leader(), webAndWorker(1, 2))
	f.wantVerdict(first, verdict.Replaced, "deployment/worker")

	f.runRounds(5)
	f.wantDeployed(webAndWorker(1, 2), "")
	f.wantVerdict(second, verdict.Failed, "deployment/web")
}

func TestADeployThatChangesNothingLearnsOfTheUndoOfItsFiles(t *testing.T) {
	f := withTrials(t, webAndWorker(0, 0))
	f.broken = 1
	f.begin(f.leader(), webAndWorker(1, 0))
	again := f.begin(f.leader(), webAndWorker(1, 0))

	f.runRounds(5)
	f.wantDeployed(webAndWorker(0, 0), "")
	f.wantVerdict(again, verdict.Replaced, "deployment/web")
}

func TestADeployThatChangesNothingLearnsOfOtherFilesAndFurtherValues(t *testing.T) {
	const file = "{kind: Config, name: nginx, spec: {values: {conf: new}}}\n---\n"
	for key, path := range map[api.Key]string{
		{Kind: "Config", Namespace: api.DefaultNamespace, Name: "nginx"}: "spec.values.conf",
		followerKey: "spec.containers.app.env.REMOVED",
	} {
		f := withTrials(t, file+webAndWorker(0, 0))
		again := f.begin(f.leader(), file+webAndWorker(0, 0))
		f.wantVerdict(again, verdict.Worked, "")

		f.write(f.leader(), patchOf(key, path, api.Str("old")))
		f.wantVerdict(again, verdict.Replaced, key.String())
	}
}

func TestADeployThatChangesNothingLearnsOfAnotherCredential(t *testing.T) {
	key := api.Key{Kind: "Secret", Namespace: api.DefaultNamespace, Name: "variables"}
	files := "{kind: Secret, name: variables, spec: {values: {PASSWORD: new}}}\n---\n" + webAndWorker(0, 0)
	f := withTrials(t, files)
	again := f.begin(f.leader(), files)

	f.write(f.leader(), patchOf(key, "spec.values.FURTHER", api.Str("any")))
	f.wantVerdict(again, verdict.Worked, "")

	f.write(f.leader(), patchOf(key, "spec.values.PASSWORD", api.Str("old")))
	f.wantVerdict(again, verdict.Replaced, key.String())
}

func TestADeployThatWasUndoneHoldsNoEarlierOneInPlace(t *testing.T) {
	f := withTrials(t, webAndWorker(0, 0))
	f.begin(f.leader(), webAndWorker(1, 0))
	first := f.newest()
	f.begin(f.leader(), webAndWorker(1, 2))
	undo, _ := f.newest().Fail(f.leader().core, "it fails", true)
	f.leader().post(peer.Write{Author: api.ProgramAuthor + "trial", Edits: undo.Edits, Whole: undo.Whole})
	f.runFor(time.Second)

	if obstacle := first.Obstacle(f.leader().core); obstacle != "" {
		t.Errorf("the first deploy can't go back, since %s", obstacle)
	}
}

func TestAServerThatEndsIsNoMigration(t *testing.T) {
	files := func(build int) string {
		return strings.Replace(withBuild("web", "restart: on-failure,", build), "app: {", "app: {ports: {http: 80}, ", 1)
	}
	f := withTrials(t, files(0))
	f.oneShot = "web"
	f.begin(f.leader(), files(1))
	f.runUnjudged(30)

	if obstacle := f.newest().Obstacle(f.leader().core); obstacle != "" {
		t.Errorf("the deploy can't go back, since %s", obstacle)
	}
}

func TestDeploysOfDifferentAppsBothSucceed(t *testing.T) {
	f := withTrials(t, webAndWorker(0, 0))
	web := f.begin(f.leader(), withBuild("web", "", 1))
	worker := f.begin(f.leader(), withBuild("worker", "", 2))

	f.runRounds(2)
	f.wantVerdict(web, verdict.Worked, "")
	f.wantVerdict(worker, verdict.Worked, "")
}

func TestAPauseKeepsADeployOutOfForceUntilARollback(t *testing.T) {
	f := withTrials(t, webAndWorker(0, 0))
	f.begin(f.leader(), webAndWorker(1, 1))
	f.runRounds(2)
	f.write(f.leader(), patchOf(followerKey, "lifecycle.paused", "true"))

	paused := f.begin(f.leader(), webAndWorker(2, 2))
	f.runRounds(1)
	f.wantVerdict(paused, verdict.Unconfirmed, "0 of 1 pods")

	f.rollBack("1")
	f.after(2, 0, []int{0, 0})
}

func TestASetupThatEndsWithZeroIsFinished(t *testing.T) {
	for _, restart := range []string{"never", "on-failure"} {
		f := emptyProject(t, 7)
		f.hasTrials, f.oneShot = true, "setup"
		f.begin(f.leader(), withBuild("setup", "restart: "+restart+",", 0)+withBuild("web", "dependsOn: [deployment/setup],", 0))
		f.runRounds(2)

		f.wantProblems("a setup with restart: " + restart)
		says(t, f.why(f.leader(), "deployment/setup"), "notice PodsEnded")
		for name, want := range map[string]string{"deployment/setup": "completed", "deployment/web": api.TargetReady} {
			seen, _ := f.leader().core.See(keyOf(t, name))
			if got := explain.Phase(seen); got != want {
				t.Errorf("with restart: %s, %s is %q, want %q", restart, name, got, want)
			}
		}
	}
}

func TestNothingGoesBackAfterAPodHasRunToItsEnd(t *testing.T) {
	files := func(build int) string {
		return withBuild("migrate", "labels: {app: migrate}, restart: on-failure, surge: 0, unavailable: 1,", build) + withBuild("web", "", build)
	}
	f := emptyProject(t, 7)
	f.hasTrials, f.oneShot = true, "migrate"
	f.begin(f.leader(), files(0))
	f.apply(f.leader(), "{kind: Service, name: migrate, spec: {select: {app: migrate}}}")
	f.runRounds(2)
	f.wantProblems("a pod that has done its work")

	f.broken, f.brokenIn = 1, "web"
	f.begin(f.leader(), files(1))
	f.runRounds(5)
	f.wantDeployed(files(1), "")
	f.wantReport("deployment/migrate has succeeded")
}

func TestNothingGoesBackWhileAOneShotRuns(t *testing.T) {
	for _, restart := range []string{"never", "on-interruption"} {
		files := func(build int) string {
			return withBuild("migrate", "restart: "+restart+", surge: 0, unavailable: 1,", build) + withBuild("web", "", build)
		}
		f := emptyProject(t, 7)
		f.hasTrials, f.oneShot = true, "migrate"
		f.begin(f.leader(), files(0))
		f.runRounds(2)

		f.oneShot = ""
		f.broken, f.brokenIn = 1, "web"
		f.begin(f.leader(), files(1))
		f.runRounds(5)
		f.wantDeployed(files(1), "")
		f.wantReport("deployment/migrate still runs")
	}
}

func TestACutOffMachineUndoesNoMigration(t *testing.T) {
	f := withTrials(t, migrated(built(0), ""))
	cut := f.machines[2]
	f.deployWhole(f.leader(), f.versionOf(migrated("localhost/missing:1", "")), false)
	f.runUnjudged(20)
	f.net.block(map[int]bool{2: true}, false)
	f.runUnjudged(60)

	if obstacle := f.newest().Obstacle(f.leader().core); obstacle != "" {
		t.Errorf("the majority can't go back, since %s", obstacle)
	}
	r, _ := projects.Find(cut.core, f.newest().Set)
	if obstacle := r.Obstacle(cut.core); !strings.Contains(obstacle, "job/migrate") {
		t.Errorf("the obstacle on %s is %q, want the job", cut.name, obstacle)
	}
}

// bothSidesDeploy deploys with the majority and on a machine that is cut off. It returns the later rollout, which wins.
func (f *following) bothSidesDeploy(loser, winner string, hasWinnerMajority bool) projects.Rollout {
	first, second := f.machines[0], f.machines[2]
	if hasWinnerMajority {
		first, second = second, first
	}

	mend := f.net.block(map[int]bool{2: true}, false)
	f.runRounds(1)
	f.begin(first, loser)
	f.runRounds(2)
	of := f.begin(second, winner)
	f.runUnjudged(30)
	mend()
	return of
}

func TestTheMigrationOfAWinnerRunsOnce(t *testing.T) {
	for _, hasMajority := range []bool{false, true} {
		f := withTrials(t, migrated(built(0), ""))
		winner := f.bothSidesDeploy(migrated(built(1), ""), migrated(built(2), ""), hasMajority)
		f.runRounds(4)

		if runs := strings.Count(strings.Join(f.starts, " "), "migrate:2"); runs != 1 {
			t.Errorf("with the majority: %t; %q have started, want one migration of build 2", hasMajority, f.starts)
		}
		f.wantVerdict(winner, verdict.Mixed, "job/migrate")
	}
}

func TestAWinnerStaysOnTrial(t *testing.T) {
	f := withTrials(t, webAndWorker(0, 0))
	f.broken, f.brokenIn = 2, "web"
	winner := f.bothSidesDeploy(webAndWorker(1, 1), webAndWorker(2, 0), false)

	f.runRounds(6)
	f.wantDeployed(webAndWorker(0, 0), "")
	f.wantVerdict(winner, verdict.Undone, "deployment/web")
}

func TestAnUndoIsRefusedAfterAnotherDeploy(t *testing.T) {
	f := withTrials(t, webAndWorker(0, 0))
	f.begin(f.leader(), webAndWorker(1, 0))
	undo, fault := f.newest().Fail(f.leader().core, "it fails", true)
	if fault != nil || len(undo.Edits) == 0 {
		t.Fatalf("got %+v, %v; want a way back", undo, fault)
	}

	f.begin(f.leader(), webAndWorker(1, 2))
	f.leader().post(peer.Write{Author: api.ProgramAuthor + "trial", Edits: undo.Edits, Whole: undo.Whole})
	f.runFor(5 * time.Second)
	f.wantDeployed(webAndWorker(1, 2), "")
}
