package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// migrated returns a project whose workloads have one image. web waits for the migration, and worker for web.
func migrated(image, more string) string {
	return fmt.Sprintf(`
{kind: Job, name: migrate, spec: {containers: {app: {image: %[1]q}}}}
---
{kind: Job, name: nightly, spec: {schedule: "0 2 1 1 *", containers: {app: {image: %[1]q}}}}
---
{kind: Deployment, name: web, spec: {%[2]s dependsOn: [job/migrate], containers: {app: {image: %[1]q}}}}
---
{kind: Deployment, name: worker, spec: {%[2]s dependsOn: [deployment/web], containers: {app: {image: %[1]q}}}}
---
`, image, more)
}

func built(build int) string { return fmt.Sprintf("%s@sha256:%064x", followedTag, build) }

// withoutJobs returns two deployments with one image. The second has more fields.
func withoutJobs(image, more, mounts string) string {
	return fmt.Sprintf(`{kind: Deployment, name: web, spec: {containers: {app: {image: %[1]q}}}}
---
{kind: Deployment, name: worker, spec: {%[2]s containers: {app: {%[3]s image: %[1]q}}}}`, image, more, mounts)
}

func newMigrated(t *testing.T, machines int) *following {
	f := followingOn(t, machines, migrated(built(0), ""))
	f.after(2, 0, []int{0, 0})
	return f
}

// ship writes specs on trial, like a `peer deploy` that is killed at once.
func (f *following) ship(at *machine, text string) {
	specs, err := kinds.Catalog().ParseYAML("specs", []byte(text))
	if err != nil {
		f.t.Fatal(err)
	}

	write := peer.Write{Author: "user:alice", Audit: audit.Record{Action: audit.Change, Note: audit.Note{TrialMs: 1}}.Encode()}
	for _, spec := range specs {
		write.Edits = append(write.Edits, peer.Edit{Kind: peer.EditApply, Key: spec.Key, Fields: spec.Fields})
	}
	f.starts = nil
	at.post(write)
	f.runFor(time.Second)
}

func (f *following) patch(deployment, path, value string) {
	key := api.Key{Kind: "Deployment", Namespace: api.DefaultNamespace, Name: deployment}
	f.write(f.leader(), peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{path: api.Str(value)}})
}

func (f *following) revisions() []projects.Revision {
	return projects.Revisions(f.leader().core, api.DefaultNamespace)
}

func (f *following) wantOutcomes(want ...verdict.State) {
	f.t.Helper()
	var got []verdict.State
	for _, o := range projects.Outcomes(f.leader().core, f.revisions()) {
		got = append(got, o.State)
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("the outcomes are %q, want %q", got, want)
	}
}

func (f *following) wantFirstStarts(want string) {
	f.t.Helper()
	if got := strings.Join(f.starts, " "); !strings.HasPrefix(got, want) {
		f.t.Fatalf("the containers started as %q, want %q first", got, want)
	}
}

// wantJobBuild checks the image that a job's next run gets.
func (f *following) wantJobBuild(name string, build int) {
	f.t.Helper()
	o, _ := f.leader().core.Cluster(nil).Object(api.Key{Kind: "Job", Namespace: api.DefaultNamespace, Name: name})
	spec := o.Fields.Clone()
	update.Resolve(spec)
	if got := spec.String("spec.containers.app.image"); got != built(build) {
		f.t.Fatalf("job/%s has the image %s, want build %d", name, got, build)
	}
}

func (f *following) rollBack(to string) (warnings string) {
	f.t.Helper()
	change, fault := projects.Restore(f.leader().core, api.DefaultNamespace, to)
	if fault != nil {
		f.t.Fatal(fault)
	}
	f.starts = nil
	f.write(f.leader(), change.Edits...)
	return strings.Join(change.Warnings, "\n")
}

func (f *following) wantReport(parts ...string) {
	f.t.Helper()
	c, all := f.leader().core, f.revisions()
	r := all[len(all)-1]
	report := strings.Join(r.Report(c, projects.ReadNotes(peer.AuditTrail(c)).End(r.Set)), "\n")
	for _, part := range parts {
		if !strings.Contains(report, part) {
			f.t.Fatalf("the report lacks %q:\n%s", part, report)
		}
	}
}

func TestADeployRunsInTheOrderOfItsDependencies(t *testing.T) {
	f := newMigrated(t, 1)
	f.ship(f.leader(), migrated(built(1), ""))
	f.wantOutcomes(verdict.Applied, verdict.RollingOut)
	f.after(3, 0, []int{1, 1})
	f.wantFirstStarts("migrate:1 ")

	f.broken = 1 // a crash after the trial undoes nothing
	f.after(5, 0, []int{1, 1})
	f.wantOutcomes(verdict.Applied, verdict.Worked)
}

func TestAFailedMigrationIsUndoneAsOne(t *testing.T) {
	f := newMigrated(t, 1)
	f.broken = 1
	f.ship(f.leader(), migrated(built(1), ""))
	f.after(3, 0, []int{0, 0})
	f.wantOutcomes(verdict.Applied, verdict.Undone, verdict.Works)
	f.wantJobBuild("nightly", 0)
	if want := []string{"migrate:1", "migrate:0"}; !slices.Equal(f.starts, want) {
		t.Errorf("%q have started, want %q", f.starts, want)
	}
}

func TestAFailedWorkerTakesTheAppBack(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), "", ""))
	f.after(2, 0, []int{0, 0})
	f.broken, f.brokenIn = 1, "worker"
	f.ship(f.leader(), withoutJobs(built(1), "", ""))
	f.after(5, 0, []int{0, 0})
	f.wantOutcomes(verdict.Applied, verdict.Undone, verdict.Works)
}

func TestNothingGoesBackAfterAMigration(t *testing.T) {
	f := newMigrated(t, 1)
	f.broken, f.brokenIn = 1, "worker"
	f.ship(f.leader(), migrated(built(1), ""))
	f.after(5, 0, []int{1, 0})
	f.wantOutcomes(verdict.Applied, verdict.Failed)
	f.wantReport("job/migrate has succeeded", "deployment/web: revision 2\n",
		"deployment/worker: revision 1; its pods went back by themselves\n", "`peer rollback project/default --to 1`")

	if warnings := f.rollBack(""); !strings.Contains(warnings, "job/migrate stays") {
		t.Errorf("the rollback warns %q", warnings)
	}
	f.after(3, 0, []int{0, 0})
	f.wantJobBuild("migrate", 1)
	f.wantJobBuild("nightly", 0)
	f.wantOutcomes(verdict.Applied, verdict.Failed, verdict.Works)

	if _, fault := projects.Restore(f.leader().core, api.DefaultNamespace, ""); fault == nil || !strings.Contains(fault.Error(), "already") {
		t.Errorf("a second rollback gives %v, want that it skips the failed revision and changes nothing", fault)
	}
}

func TestOnlyAnotherImageKeepsAnAppWithDataFromGoingBack(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), withVolume, mountsData))
	f.after(2, 0, []int{0, 0})

	f.ship(f.leader(), withoutJobs("localhost/missing:1", withVolume, mountsData))
	f.after(6, 0, []int{0, 0})
	f.wantOutcomes(verdict.Applied, verdict.Undone, verdict.Works)

	f.broken, f.brokenIn = 1, "worker"
	f.ship(f.leader(), withoutJobs(built(1), withVolume, mountsData))
	f.after(6, 0, []int{1, 1})
	f.wantOutcomes(verdict.Applied, verdict.Undone, verdict.Applied, verdict.Failed)
	f.wantReport("the new image of deployment/worker may have run")
}

func TestALaterChangeEndsATrial(t *testing.T) {
	f := newFollowing(t, withoutJobs(built(0), "", ""))
	f.after(2, 0, []int{0, 0})
	f.broken, f.brokenIn = 1, "worker"
	f.ship(f.leader(), withoutJobs(built(1), "", ""))
	f.patch("web", "spec.containers.app.image", built(2))
	f.after(5, 0, []int{2, 0})
	f.wantOutcomes(verdict.Applied, verdict.Failed, verdict.Works)
}

// The machine that took the deploy, and that follows it, loses its power after each number of seconds.
func TestADeployEndsOnceWheneverItsMachineIsKilled(t *testing.T) {
	for _, broken := range []int{-1, 1} {
		for _, rounds := range []int{0, 1, 2, 3, 4, 6, 12} {
			t.Run(fmt.Sprint("broken build ", broken, " after ", rounds, " rounds"), func(t *testing.T) {
				t.Parallel()
				f := newMigrated(t, 3)
				first := f.leader()
				f.broken = broken
				f.ship(first, migrated(built(1), ""))
				for range rounds {
					f.round()
				}

				first.cutPower()
				f.restart()
				f.runRounds(1)
				first.start()
				f.runFor(5 * time.Second)
				f.restart()

				f.runRounds(5)
				if migrations := strings.Count(strings.Join(f.starts, " "), "migrate:1"); migrations > 1 {
					t.Errorf("the migration has run %d times", migrations)
				}
				if broken < 0 && len(f.revisions()) == 2 { // it goes back if the power cut has hit the migration
					f.after(0, 0, []int{1, 1})
					f.wantOutcomes(verdict.Applied, verdict.Works)
					return
				}
				f.after(0, 0, []int{0, 0})
				f.wantOutcomes(verdict.Applied, verdict.Undone, verdict.Works)
			})
		}
	}
}

func TestARollbackRestoresTheObjectsOfARevision(t *testing.T) {
	const config = "\n---\n{kind: Config, name: app, spec: {values: {level: %q}}}"
	f := newMigrated(t, 1)
	f.apply(f.leader(), migrated(built(0), "")+fmt.Sprintf(config, "info"))
	f.apply(f.leader(), migrated(built(1), "")+follower("extra", "", "")+fmt.Sprintf(config, "debug"))
	f.after(2, 0, []int{0, 1, 1})
	worker := api.Key{Kind: "Deployment", Namespace: api.DefaultNamespace, Name: "worker"}
	f.write(f.leader(), peer.Edit{Kind: peer.EditDelete, Key: worker},
		peer.Edit{Kind: peer.EditPatch, Key: followerKey, Fields: api.Fields{"lifecycle.target": api.Str(api.TargetStopped)}})

	if warnings := f.rollBack("2"); !strings.Contains(warnings, "deployment/extra is newer, and stays") {
		t.Errorf("the rollback warns %q", warnings)
	}
	cluster := f.leader().core.Cluster(nil)
	level, _ := cluster.Object(api.Key{Kind: "Config", Namespace: api.DefaultNamespace, Name: "app"})
	if web, _ := cluster.Object(followerKey); web.Fields.String("lifecycle.target") != api.TargetStopped ||
		level.Fields.String("spec.values.level") != "info" {
		t.Errorf("after the rollback, web has %v, and the config %v", web.Fields, level.Fields)
	}
	f.patch("web", "lifecycle.target", api.TargetReady)
	f.after(2, 0, []int{0, 0, 0})

	f.apply(f.leader(), migrated(built(0), ""))
	f.after(2, 0, []int{0, 0, 0})
	f.rollBack("3")
	f.after(2, 0, []int{0, 1, 1})
	f.wantJobBuild("migrate", 1)
}

func TestAnUpdateMigratesFirstAndChangesAllAsOne(t *testing.T) {
	f := newFollowing(t, migrated(followedTag, updatesOften)+follower("cache", "", "")+
		fmt.Sprintf("{kind: Job, name: seed, spec: {containers: {app: {image: %q}}}}", followedTag))
	f.after(2, 0, []int{0, 0, 0})
	f.build, f.pushes, f.starts = 1, 1, nil
	f.after(5, 1, []int{0, 1, 1})
	if slices.Sort(f.starts[1:]); !slices.Equal(slices.Compact(f.starts), []string{"migrate:1", "web:1", "worker:1"}) {
		t.Errorf("%q have started, want the migration, and then the deployments that follow the tag", f.starts)
	}
	f.wantJobBuild("nightly", 1)
	f.wantOutcomes(verdict.Applied, verdict.Works)

	f.apply(f.leader(), migrated(followedTag, updatesOften))
	f.rollBack("")
	f.after(3, 1, []int{0, 0, 0})
	f.wantJobBuild("nightly", 0)
}

func TestAnUpdateWhoseMigrationFailsGoesBackToTheImageBefore(t *testing.T) {
	f := newFollowing(t, migrated(followedTag, updatesOften))
	f.after(2, 0, []int{0, 0})
	f.build, f.pushes, f.broken, f.starts = 1, 1, 1, nil
	f.after(5, 1, []int{0, 0}, update.CodeFailed, update.CodeFailed)
	f.wantFirstStarts("migrate:1 migrate:0")
	f.wantOutcomes(verdict.Applied, verdict.Undone, verdict.Works)

	f.build, f.pushes = 2, 2
	f.after(5, 2, []int{2, 2})
}

func TestTheLongestMinAgeAndTheEarliestScheduleCount(t *testing.T) {
	f := newFollowing(t, follower("a", updatesOften, "")+follower("b", `update: {schedule: "0 0 1 1 *", minAge: 10m},`, ""))
	f.build = 1
	f.after(9, 0, []int{0, 0}, update.CodeAvailable, update.CodeAvailable)
	f.after(5, 1, []int{1, 1})
}

// The machine that updates a project loses its power after each number of rounds since the update was written.
func TestAnUpdateEndsOnceWheneverItsMachineIsKilled(t *testing.T) {
	for _, broken := range []int{-1, 1} {
		for _, rounds := range []int{0, 1, 2, 3, 4, 6, 12} {
			t.Run(fmt.Sprint("broken build ", broken, " after ", rounds, " rounds"), func(t *testing.T) {
				t.Parallel()
				f := followingOn(t, 3, migrated(followedTag, updatesOften))
				f.after(2, 0, []int{0, 0})
				f.build, f.pushes, f.broken, f.starts = 1, 1, broken, nil
				for i := 0; i < 24 && f.updates == 0; i++ {
					f.round()
				}
				for range rounds {
					f.round()
				}

				first := f.leader()
				first.cutPower()
				f.restart()
				f.runRounds(1)
				first.start()
				f.runFor(5 * time.Second)
				f.restart()

				f.runRounds(5)
				if migrations := strings.Count(strings.Join(f.starts, " "), "migrate:1"); migrations > 1 {
					t.Errorf("the migration has run %d times", migrations)
				}
				if broken < 0 && f.recordedOutcome(1) == verdict.Worked { // it goes back if the power cut has hit the migration
					f.after(0, 1, []int{1, 1})
					return
				}
				f.after(0, 1, []int{0, 0}, update.CodeFailed, update.CodeFailed)
				f.wantOutcomes(verdict.Applied, verdict.Undone, verdict.Works)
			})
		}
	}
}
