package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/specs"
)

func workloadOf(kind, spec, image string) string {
	return fmt.Sprintf("{kind: %s, name: web, spec: {%s containers: {app: {image: %q}}}}", kind, spec, image)
}

func webKey(kind string) api.Key {
	return api.Key{Kind: kind, Namespace: api.DefaultNamespace, Name: "web"}
}

// update does what `peer update` does, and returns the number of edits.
func (f *following) update(key api.Key) int {
	f.t.Helper()
	change, err := f.updater.Plan(f.t.Context(), key)
	if err != nil {
		f.t.Fatal(err)
	}
	if len(change.Edits) > 0 {
		f.write(f.leader(), change.Edits...)
	}
	return len(change.Edits)
}

// undoLast undoes the last change of an object, as a rollback of its change set does.
func (s scenario) undoLast(key api.Key) {
	s.t.Helper()
	all := s.machines[0].core.Incarnations(key)
	o := all[len(all)-1]
	revs := o.Revs()
	edit, fault := rollback.Undo(key, o, revs[len(revs)-1])
	if fault != nil {
		s.t.Fatal(fault)
	}
	edit.Undo = true
	s.write(s.machines[0], edit)
}

// rollBackObject does what `peer rollback OBJECT` does.
func (s scenario) rollBackObject(key api.Key) {
	s.t.Helper()
	core := s.machines[0].core
	all := core.Incarnations(key)
	change, fault := rollback.OfObject(core, key, all[len(all)-1], "")
	if fault != nil {
		s.t.Fatal(fault)
	}
	s.write(s.machines[0], change.Edits...)
}

// undoings are the ways to undo the last change of an object.
var undoings = map[string]func(scenario, api.Key){"change set": scenario.undoLast, "object": scenario.rollBackObject}

// wantRun runs the job web, and checks its build.
func (f *following) wantRun(when string, build int) {
	f.t.Helper()
	o, _ := f.leader().core.Cluster(nil).Object(webKey("Job"))
	f.starts = nil
	f.write(f.leader(), patchOf(o.Key, job.FieldRun, api.Int(job.NextRun(o.Fields, o.Status()))))
	f.runRounds(1)
	if got, want := strings.Join(f.starts, " "), fmt.Sprint("web:", build); got != want {
		f.t.Fatalf("%s, the job starts %q, want %q", when, got, want)
	}
}

func TestTheFirstRunOfAJobGetsTheImageOfItsProject(t *testing.T) {
	for _, tag := range []string{followedTag, builtTag} {
		f := newFollowing(t, workloadOf("Job", "manual: true,", tag)+"\n---\n"+strings.Replace(workloadOf("Deployment", "", tag), "web", "db", 1))
		f.runRounds(1)
		f.pushes, f.build = 1, 1
		f.wantRun("after its tag has moved", 0)
	}
}

func TestAJobKeepsItsDigestUntilAnUpdate(t *testing.T) {
	for _, tag := range []string{followedTag, builtTag} {
		f := newFollowing(t, workloadOf("Job", "manual: true,", tag))
		f.wantRun("at first", 0)
		f.pushes, f.build = 1, 1
		for range 5 { // more runs than keep their pods
			f.wantRun("after its tag has moved", 0)
		}

		f.write(f.leader(), peer.Edit{Kind: peer.EditDelete, Key: webKey("Job")})
		f.undoLast(webKey("Job"))
		f.wantRun("after its deletion was undone", 0)

		f.update(api.Key{Namespace: api.DefaultNamespace})
		f.wantRun("after an update", 1)
		if edits := f.update(webKey("Job")); edits != 0 {
			t.Errorf("a second update has %d edits", edits)
		}
	}
}

func TestAnUpdateRepeatsAJobOnlyIfItIsNamed(t *testing.T) {
	f := newFollowing(t, workloadOf("Job", "", builtTag)+"\n---\n"+follower("app", "", ""))
	f.runRounds(1)
	f.pushes, f.starts = 1, nil
	if edits := f.update(api.Key{Namespace: api.DefaultNamespace}); edits != 0 {
		t.Errorf("the project's update has %d edits", edits)
	}

	f.update(webKey("Job"))
	f.runRounds(1)
	f.wantFirstStarts("web:1")
}

func TestAnUpdateFollowsALoadedImage(t *testing.T) {
	for _, kind := range []string{"Deployment", "Pod"} {
		text := workloadOf(kind, "", builtTag)
		f := newFollowing(t, text)
		f.pushes = 1
		f.write(f.leader(), peer.Edit{Kind: peer.EditDelete, Key: webKey(kind)})
		f.undoLast(webKey(kind))
		f.after(1, 0, []int{0})

		f.update(webKey(kind))
		f.after(1, 0, []int{1})
		f.pushes = 2
		f.apply(f.leader(), text)
		f.after(1, 0, []int{1})

		f.write(f.leader(), patchOf(webKey(kind), "lifecycle.target", api.Str(api.TargetStopped)))
		f.update(webKey(kind))
		f.write(f.leader(), patchOf(webKey(kind), "lifecycle.target", api.Str(api.TargetReady)))
		f.after(1, 0, []int{2})
	}
}

func (s scenario) wantAllToRun(want string) {
	s.t.Helper()
	s.runFor(time.Minute)
	s.wantConverged(true)
	for _, p := range s.pods("default") {
		if got := p.Fields.String("spec.containers.app.image"); got != want {
			s.t.Fatalf("%s has the image %s, want %s", p.Key, got, want)
		}
	}
}

func TestUndoingADeletionBringsBackTheRevisionThatServed(t *testing.T) {
	abort := patchOf(appKey, deployment.FieldPercent, "0")
	for name, tt := range map[string]struct {
		edits []peer.Edit
		want  string
	}{
		"passed":       {[]peer.Edit{imageEdit("localhost/hello:2")}, "localhost/hello:2"},
		"failed twice": {[]peer.Edit{imageEdit(specs.ImageCrash), imageEdit(specs.ImageMissing)}, "localhost/hello:1"},
		"aborted":      {[]peer.Edit{imageEdit("localhost/hello:2"), abort}, "localhost/hello:1"},
	} {
		for way, undo := range undoings {
			t.Run(name+"/"+way, func(t *testing.T) {
				s := newScenario(t, 3, appWith(plain))
				s.write(s.machines[0], patchOf(appKey, "spec.replicas", "2"))
				for _, edit := range tt.edits {
					s.write(s.machines[0], edit)
					s.runFor(4 * time.Minute)
				}

				s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: appKey})
				undo(s, appKey)
				s.wantAllToRun(tt.want)
				s.wantRevisions("1 1")
			})
		}
	}
}

func TestAPercentageEndsWithItsRollout(t *testing.T) {
	for way, undo := range undoings {
		t.Run(way, func(t *testing.T) {
			s := newScenario(t, 3, appWith("replicas: 2, "+plain))
			s.write(s.machines[0], imageEdit("localhost/hello:2"))
			s.write(s.machines[0], patchOf(appKey, deployment.FieldPercent, "0"))
			s.write(s.machines[0], patchOf(appKey, "spec.replicas", "3"))
			s.wantAllToRun("localhost/hello:1")

			s.write(s.machines[0], imageEdit("localhost/hello:3"))
			s.wantAllToRun("localhost/hello:3")

			undo(s, appKey)
			s.wantAllToRun("localhost/hello:1") // not the aborted one
		})
	}
}

func TestRecentImagesOutlastAStopAndForADayADeletion(t *testing.T) {
	s := newScenario(t, 1, appWith(plain))
	for n := 2; n <= 5; n++ {
		s.write(s.machines[0], imageEdit(fmt.Sprint("localhost/hello:", n)))
	}
	want := func(when string, tags ...string) {
		t.Helper()
		var got []string
		for _, ref := range s.machines[0].core.RecentImages() {
			if tag, _, hasDigest := strings.Cut(ref, "@"); hasDigest {
				got = append(got, strings.TrimPrefix(tag, "localhost/hello:"))
			}
		}
		if !slices.Equal(got, tags) {
			t.Fatalf("%s, the recent images are %v, want %v", when, got, tags)
		}
	}

	s.write(s.machines[0], patchOf(appKey, "lifecycle.target", api.Str(api.TargetStopped)))
	want("after a stop", "2", "3", "4", "5")
	s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: appKey})
	s.runFor(23 * time.Hour)
	want("after a deletion", "2", "3", "4", "5")
	s.runFor(2 * time.Hour)
	want("a day later")
}
