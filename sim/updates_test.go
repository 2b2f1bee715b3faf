package sim

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/peer"
)

func TestNoApplyUndoesAnUpdate(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	at := f.machines[0]
	f.after(2, 0, []int{0})
	f.build = 1
	f.after(4, 1, []int{1})

	export := fmt.Sprintf(`updated: {app: "%s@%s"},`, followedTag, f.digest(7))
	for _, spec := range []string{updatesOften, updatesOften + export, ""} {
		f.apply(at, follower("web", spec, ""))
		f.write(at, peer.Edit{Kind: peer.EditDelete, Key: followerKey})
		f.apply(at, follower("web", spec, ""))
		f.after(2, 1, []int{1})
	}

	f.apply(at, follower("web", "", "refresh: now,"))
	f.after(1, 1, []int{0}) // the simulated machine resolves the tag to that
}

func TestADeploymentThatMustBeNewBringsItsOwnImage(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	at := f.machines[0]
	fields := at.core.Objects("Deployment")[0].Fields.Clone()
	f.write(at, peer.Edit{Kind: peer.EditDelete, Key: followerKey})

	f.build, fields[update.Images+".app"] = 7, api.Str(followedTag+"@"+f.digest(7))
	f.write(at, peer.Edit{Kind: peer.EditApply, Key: followerKey, Fields: fields, MustNotExist: true})
	f.after(2, 0, []int{7})
}

func TestARollbackOfAnUpdateLastsUntilTheTagMoves(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	at := f.machines[0]
	f.build = 1
	f.after(4, 1, []int{1})

	seen, _ := at.core.See(followerKey)
	change, fault := rollback.OfObject(at.core, followerKey, seen.Folded, "")
	if fault != nil {
		t.Fatal(fault)
	}
	f.write(at, change.Edits...)
	f.restart()
	f.after(4, 1, []int{0})
	f.build = 2
	f.after(2, 2, []int{2})
}

func TestAFailedUpdateIsUndoneAndNotRetried(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	f.build = 1
	f.after(4, 1, []int{1})
	f.build, f.broken = 2, 2
	f.after(6, 2, []int{1}, update.CodeFailed)

	f.restart()
	f.apply(f.machines[0], follower("web", updatesOften, "args: [x],"))
	f.after(3, 2, []int{1})
	f.build = 3
	f.after(2, 3, []int{3})
}

func TestAFailedUpdateWithDataPausesAllThatConcernIt(t *testing.T) {
	f := newFollowing(t, follower("db", updatesOften+withVolume, "mounts: {data: {path: /data}},")+
		follower("web", updatesOften+"dependsOn: [deployment/db],", ""))
	f.build, f.broken, f.brokenIn, f.snapshotFault = 1, 1, "db", errors.New("no room")
	f.after(2, 0, []int{0, 0}, update.CodeBlocked, update.CodeBlocked)

	f.snapshotFault = nil
	f.after(6, 1, []int{1, 1}, update.CodePaused, update.CodePaused)
	f.restart()
	f.build = 2
	f.after(4, 1, []int{1, 1}, update.CodePaused, update.CodeBlocked, update.CodePaused, update.CodeBlocked)

	f.broken = -1 // the cause was elsewhere
	f.after(15, 2, []int{2, 2})
}

func TestUpdatesOfOneVolumeTakeTurns(t *testing.T) {
	const other = `{kind: Deployment, name: web, spec: {` + updatesOften + ` dependsOn: [deployment/db],
  containers: {app: {image: "registry.example/other:1"}}}}`
	f := newFollowing(t, follower("db", updatesOften+withVolume, "mounts: {data: {path: /data}},")+other)
	f.build = 1
	for f.updates == 0 {
		f.runRounds(1)
	}
	if f.updates != 1 {
		t.Fatalf("%d updates began within a minute, want 1", f.updates)
	}
	f.after(6, 2, []int{1, 1})
}

func TestAnUpdateWaitsForItsAgeAndItsSchedule(t *testing.T) {
	spec := `update: {schedule: "*/10 * * * *", minAge: 30m},`
	f := newFollowing(t, follower("a", spec, "")+follower("b", spec, ""))
	waiting := []string{update.CodeAvailable, update.CodeAvailable}
	f.build = 1
	f.after(20, 0, []int{0, 0}, waiting...)
	if f.heads != 2 {
		t.Errorf("%d requests at two times", f.heads)
	}

	f.build = 2
	f.after(29, 0, []int{0, 0}, waiting...)
	f.restart()
	f.after(15, 1, []int{2, 2})
}

func TestARestartIsNoUpdate(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	at := f.machines[0]
	restart := func(count int) {
		f.write(at, peer.Edit{Kind: peer.EditPatch, Key: at.core.Objects("Pod")[0].Key, Fields: api.Fields{"lifecycle.restart": api.Int(count)}})
	}
	f.pushes = 1
	restart(1)
	f.after(0, 0, []int{0})

	f.build, f.broken = 1, 1
	f.after(6, 1, []int{0}, update.CodeFailed)
	restart(2)
	f.after(1, 1, []int{0}, update.CodeFailed)

	f.broken = -1
	f.apply(at, follower("web", `update: {schedule: "@daily", mode: report},`, ""))
	f.after(1, 1, []int{0})
	restart(3)
	f.after(1, 1, []int{0})
}

func TestAStaleMirrorDowngradesNothing(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	f.build = 1
	f.after(4, 1, []int{1})
	f.build = 0
	f.after(4, 1, []int{1}, update.CodeAvailable)

	change, err := f.updater.Plan(t.Context(), followerKey)
	if err != nil {
		t.Fatal(err)
	}
	f.write(f.leader(), change.Edits...)
	f.after(3, 1, []int{0})
}

func TestOnlyTheProcessorsOfTheMachinesCount(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	f.programs = map[int]int{1: 0, 2: -1}
	f.build = 1
	f.after(3, 0, []int{0})
	f.build = 2
	f.after(2, 0, []int{0}, update.CodeBlocked)
	f.build = 3
	f.after(4, 1, []int{3})
}

func TestAnAppThatCrashesGetsItsFix(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	f.broken = 0
	f.after(3, 0, []int{0})
	f.build = 1
	f.after(5, 1, []int{1})
}

func TestASlowRegistryHoldsUpNoOtherProject(t *testing.T) {
	f := newFollowing(t, follower("web, namespace: slow", updatesOften, "")+follower("web, namespace: quick", updatesOften, ""))
	f.runRounds(1)
	f.build = 1

	var stuck []func()
	for range 36 {
		f.runFor(5 * time.Second)
		var steps []func()
		f.updater.Round(t.Context(), func(step func()) { steps = append(steps, step) })
		if len(stuck) == 0 {
			steps, stuck = steps[:1], steps[1:] // that of the second namespace never ends
		}
		for _, step := range steps {
			step()
		}
	}
	f.after(0, 1, []int{1, 0})
}

func TestAStoppedDeploymentKeepsItsUpdatedImage(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	at := f.machines[0]
	f.build = 1
	f.after(4, 1, []int{1})

	f.write(at, peer.Edit{Kind: peer.EditPatch, Key: followerKey, Fields: api.Fields{"lifecycle.target": api.Str(api.TargetStopped)}})
	if kept := at.core.Roots(followerKey); !slices.Contains(kept.Images, followedTag+"@"+f.digest(1)) {
		t.Errorf("the machine keeps %v", kept)
	}
}

const withVolume = "unavailable: 1, volumes: {data: {type: directory}},"

func TestAnUpdateTakesNoSnapshotThatItsAuthorMayNot(t *testing.T) {
	f := newFollowing(t, follower("db", withVolume, "security: {privileged: true}, mounts: {data: {path: /data}},")+
		follower("web", "dependsOn: [deployment/db],", ""))
	follow := func(author, schedule string) {
		f.writeAs(author, peer.Edit{Kind: peer.EditPatch, Key: followerKey, Fields: api.Fields{update.FieldSchedule: api.Str(schedule)}})
	}
	f.build = 1
	follow(auth.PersonAuthor+auth.PodUser(followerKey, "operator").Name, "* * * * *")
	f.after(3, 0, []int{0, 0}, update.CodeBlocked)
	follow("user:root", "*/1 * * * *")
	f.after(3, 1, []int{0, 1})
}

func TestAnUpdateChecksItsVolumesAfterThePull(t *testing.T) {
	f := newFollowing(t, follower("db, namespace: other", withVolume, "mounts: {data: {path: /data}},")+
		follower("cache", "", "")+follower("web", updatesOften+"dependsOn: [deployment/cache],", ""))
	f.duringPull = func() { f.apply(f.machines[0], follower("cache", "dependsOn: [deployment/other/db],", "")) }
	f.build = 1
	f.after(3, 0, []int{0, 0, 0}, update.CodeBlocked)
}

// sharedPod returns a deployment whose container db follows no schedule, although it has the tag of app.
func sharedPod(settings string) string {
	const format = `{kind: Deployment, name: web, spec: {update: {schedule: "* * * * *", except: [db], %s},
  containers: {app: {image: %q}, db: {image: %[2]q}}}}`
	return fmt.Sprintf(format, settings, followedTag)
}

func (f *following) expectBuild(container string, build int) {
	f.t.Helper()
	for _, o := range f.leader().core.Objects("Pod") {
		if got := o.Status().String("status.images." + container); !o.Deleted && got != f.digest(build) {
			f.t.Fatalf("%s runs %s, want build %d", container, got, build)
		}
	}
}

func TestAnUpdateLeavesExceptedContainersAlone(t *testing.T) {
	f := newFollowing(t, sharedPod(""))
	f.build = 1
	f.after(4, 1, []int{1})
	f.expectBuild("db", 0)

	f.update(followerKey)
	f.after(3, 1, []int{1})
	f.expectBuild("db", 1)
}

func TestTheCommandForAReportedImageChangesOnlyItsContainer(t *testing.T) {
	f := newFollowing(t, sharedPod("mode: report"))
	f.build = 1
	f.after(3, 0, []int{0}, update.CodeAvailable)
	if found, _ := f.updater.Findings(t.Context()); found[0].Remedy.Command != "peer update deployment/web -c app" {
		t.Errorf("the remedy is %q", found[0].Remedy.Command)
	}

	if _, err := f.updater.Plan(t.Context(), followerKey, "ap"); api.CodeOf(err) != api.NotFound {
		t.Errorf("for an unknown container, got %v", err)
	}
	change, err := f.updater.Plan(t.Context(), followerKey, "app")
	if err != nil {
		t.Fatal(err)
	}
	f.write(f.leader(), change.Edits...)
	f.after(3, 0, []int{1})
	f.expectBuild("db", 0)
}
