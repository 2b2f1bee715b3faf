package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/data/updater"
	"starling.dev/starling/internal/spec/update"
	"starling.dev/starling/peer"
)

const updatesOften = `update: {schedule: "* * * * *"},`

// following is a machine with an updater, and the registry of followedTag.
type following struct {
	scenario
	updater *updater.Updater
	build   int // that the tag means
	broken  int // the build that crashes, or -1
	// snapshotFault fails all snapshots, unless it is nil.
	snapshotFault  error
	heads, updates int
	duringPull     func()
}

var followerKey = api.Key{Kind: "Deployment", Namespace: api.DefaultNamespace, Name: "web"}

func follower(name, spec, container string) string {
	return fmt.Sprintf("{kind: Deployment, name: %s, spec: {%s containers: {app: {%s image: %q}}}}\n---\n", name, spec, container, followedTag)
}

func newFollowing(t *testing.T, specs string) *following {
	f := &following{scenario: newScenario(t, 1, specs), broken: -1, duringPull: func() {}}
	f.restart()
	return f
}

func (f *following) restart() {
	query := func(_ context.Context, do func(*peer.Core)) error {
		do(f.machines[0].core)
		return nil
	}
	f.updater = updater.New(updater.Config{Query: query, Commit: f.commit, Registry: f, Now: f.machines[0].clock})
}

func (f *following) digest(build int) string { return fmt.Sprintf("sha256:%064x", build) }

func (f *following) Head(context.Context, string) (string, error) {
	f.heads++
	return f.digest(f.build), nil
}

func (f *following) IsCopy(context.Context, string, string, string) (bool, error) { return false, nil }

func (f *following) Ensure(context.Context, string) (string, error) {
	f.duringPull()
	return "", nil
}

func (f *following) writeAs(author string, edits ...peer.Edit) {
	f.people.ask(f.machines[0], "edit", author, func(peer.Answer) {}, edits)
	f.runFor(15 * time.Second)
}

func (f *following) commit(_ context.Context, change updater.Change) error {
	at, edits := f.machines[0], []peer.Edit{change.Edit}
	plans, fault := at.core.Plan("user:alice", edits)
	if fault != nil {
		f.t.Fatal(fault, fault.Problems)
	}
	if change.Snapshot && f.snapshotFault != nil {
		return f.snapshotFault
	}

	if change.Snapshot {
		f.updates++
		for _, take := range rollback.NewPlan(at.core, plans, true).Takes {
			edits = append(edits, take.Mark(fmt.Sprint(f.updates), at.clock()))
		}
	}
	f.writeAs(api.ProgramAuthor+"update", edits...)
	return nil
}

// after runs rounds for some minutes. It then checks the number of updates so far, the builds that run, and the findings.
func (f *following) after(minutes, updates int, builds []int, codes ...string) {
	f.t.Helper()
	h := f.machines[0].host
	for range minutes * 12 {
		for _, id := range sortedIDs(h.pods) {
			if in := h.pods[id]; in.runs() && in.containers["app"].spec.Digest == f.digest(f.broken) {
				h.exit(in, in.containers["app"], 1)
			}
		}
		f.runFor(time.Second)
		f.updater.Round(f.t.Context())
		f.runFor(4 * time.Second)
	}

	var got, want []string
	for _, o := range f.machines[0].core.Objects("Pod") {
		got = append(got, o.Status().String("status.images.app"))
	}
	found, _ := f.updater.Findings(f.t.Context())
	for _, one := range found {
		got = append(got, one.Code)
	}
	for _, build := range builds {
		want = append(want, f.digest(build))
	}
	if want = append(want, codes...); f.updates != updates || !slices.Equal(got, want) || f.violation != nil {
		f.t.Fatalf("%d updates and %v, want %d and %v; %v", f.updates, got, updates, want, f.violation)
	}
}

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
	f.build, f.broken, f.snapshotFault = 1, 1, errors.New("no room")
	f.after(2, 0, []int{0, 0}, update.CodeBlocked, update.CodeBlocked)

	f.snapshotFault = nil
	f.after(4, 1, []int{1, 0}, update.CodePaused, update.CodeBlocked)
	f.restart()
	f.build = 2
	f.after(4, 1, []int{1, 0}, update.CodePaused, update.CodeBlocked)

	f.broken = -1 // the cause was elsewhere
	f.after(15, 3, []int{2, 2})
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
	f.after(15, 2, []int{2, 2})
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
	f.after(1, 1, []int{1})
}

func TestAStaleMirrorDowngradesNothing(t *testing.T) {
	f := newFollowing(t, follower("web", updatesOften, ""))
	f.build = 1
	f.after(4, 1, []int{1})
	f.build = 0
	f.after(4, 1, []int{1})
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
	follow(access.PersonAuthor+access.PodUser(followerKey, "operator").Name, "* * * * *")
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
