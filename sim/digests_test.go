package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// tagged is a world with one workload, web, whose tag moves.
type tagged struct {
	*World
	t    *testing.T
	kind string
}

func newTagged(t *testing.T, kind string) tagged {
	w, err := quietWorld(1)
	if err != nil {
		t.Fatal(err)
	}
	return tagged{w, t, kind}
}

// spec returns the edit that applies web with further fields of its spec and of its container.
func (w tagged) spec(spec, container string) peer.Edit {
	w.t.Helper()
	if !strings.Contains(container, "image:") {
		container += fmt.Sprintf(" image: %q", movingTag)
	}
	text := fmt.Sprintf("{kind: %s, name: web, spec: {%s containers: {app: {%s}}}}", w.kind, spec, container)
	parsed, err := kinds.Catalog().ParseYAML("web.yaml", []byte(text))
	if err != nil {
		w.t.Fatal(err)
	}
	return peer.Edit{Kind: peer.EditApply, Key: parsed[0].Key, Fields: parsed[0].Fields}
}

func (w tagged) rollBack(revision uint64, edit peer.Edit) {
	edit.Restores = revision
	w.edit(edit)
}

func (w tagged) restartAll() {
	for _, o := range w.machines[0].core.Objects("Pod") {
		w.restart(o)
	}
}

func (w tagged) restart(o *lifecycle.Object) {
	restart := api.Fields{"lifecycle.restart": api.Int(o.Fields.Int("lifecycle.restart") + 1)}
	w.edit(peer.Edit{Kind: peer.EditPatch, Key: o.Key, Fields: restart})
}

// want checks which push of the tag each container runs.
func (w tagged) want(when string, pushes ...string) {
	w.t.Helper()
	if w.violation != nil {
		w.t.Fatal(w.violation)
	}
	var got []string
	for _, m := range w.machines {
		for in := range maps.Values(m.host.pods) {
			got = append(got, strings.TrimPrefix(in.containers["app"].spec.Digest, "sha256:push"))
		}
	}
	if slices.Sort(got); !slices.Equal(got, pushes) {
		w.t.Fatalf("%s, the containers run the pushes %v, want %v", when, got, pushes)
	}
}

func TestRollbackRestoresTheDigest(t *testing.T) {
	for _, kind := range []string{"Deployment", "Pod"} {
		t.Run(kind, func(t *testing.T) {
			w := newTagged(t, kind)
			first, second := w.spec("", "refresh: a,"), w.spec("", "refresh: b,")
			w.edit(first)
			w.pushes++
			w.edit(second)
			w.want("after a refresh", "1")

			w.pushes++
			w.rollBack(1, first)
			w.want("after a rollback", "0")
			w.edit(w.spec("", "refresh: a, args: [x],"))
			w.want("after an edit that follows the rollback", "0")
			w.rollBack(2, second)
			w.want("after a rollback of the rollback", "1")

			w.edit(w.spec("", `image: "localhost/hello:1"`))
			w.edit(second)
			w.want("after an apply that returns to the tag", "2")
		})
	}
}

func TestARestartAndAStartKeepTheDigest(t *testing.T) {
	for _, kind := range []string{"Deployment", "Pod"} {
		t.Run(kind, func(t *testing.T) {
			w := newTagged(t, kind)
			first := w.spec("", "args: [one],")
			w.edit(first)
			w.pushes++
			w.restartAll()
			w.want("after a restart", "0")

			w.edit(patchOf(first.Key, "lifecycle.target", api.Str(api.TargetStopped)))
			w.edit(patchOf(first.Key, "lifecycle.target", api.Str(api.TargetReady)))
			w.want("after a stop and a start", "0")

			w.edit(patchOf(first.Key, "lifecycle.target", api.Str(api.TargetStopped)))
			w.edit(w.spec("", "args: [two],"))
			w.edit(patchOf(first.Key, "lifecycle.target", api.Str(api.TargetReady)))
			w.want("after an edit during a stop", "0")
		})
	}
}

// A program that never became ready may have migrated its data.
func TestAStartKeepsTheDigestOfAPodThatWasNeverReady(t *testing.T) {
	w := newTagged(t, "Deployment")
	write := func(edit peer.Edit) {
		w.people.write(w.machines[0], "edit", edit)
		w.runFor(time.Minute)
	}
	first := w.spec("", "")
	w.hooks.brokenImage = movingTag
	write(first)
	write(patchOf(first.Key, "lifecycle.target", api.Str(api.TargetStopped)))

	w.pushes++
	w.hooks.brokenImage = ""
	write(patchOf(first.Key, "lifecycle.target", api.Str(api.TargetReady)))
	w.want("after a stop and a start", "0")
}

func TestAllPodsOfARevisionRunOneDigest(t *testing.T) {
	w := newTagged(t, "Deployment")
	w.edit(w.spec("replicas: 2,", ""))
	w.pushes++
	w.edit(w.spec("replicas: 3,", ""))
	w.want("after scaling", "0", "0", "0")
	w.edit(w.spec("replicas: 4,", "args: [x],"))
	w.want("after an edit of the arguments", "0", "0", "0", "0")

	w.restartAll()
	w.pushes++
	w.edit(w.spec("replicas: 5,", "args: [x],"))
	w.want("after restarting all and scaling", "0", "0", "0", "0", "0")
}

func TestPodsAgreeAlthoughTheTagMovesWhileTheyPull(t *testing.T) {
	w := newTagged(t, "Deployment")
	for i := range 200 {
		w.after(time.Duration(i)*10*time.Millisecond, func() { w.pushes++ })
	}
	w.edit(w.spec("replicas: 3,", ""))

	status := w.machines[0].core.Objects("Deployment")[0].Status()
	push := strings.TrimPrefix(status.Strings("status.loops.deployment.digests.app.1")[2], "sha256:push")
	w.want("after their first start", push, push, push)
}

func TestAReturnToATagResolvesItAgain(t *testing.T) {
	w := newTagged(t, "Deployment")
	w.edit(w.spec("", ""))
	w.edit(w.spec("", fmt.Sprintf(`image: "%s@sha256:%064d"`, movingTag, 7)))
	w.pushes++
	w.edit(w.spec("", ""))
	w.want("after a revision with a digest", "1")

	other := w.spec("", "")
	other.Fields = api.Fields{"spec.containers.other.image": api.Str(movingTag)}
	w.edit(other)
	w.pushes++
	w.edit(w.spec("", ""))
	w.want("after a revision without the container", "2")
}

func TestAnEditRightAfterARollbackKeepsItsDigest(t *testing.T) {
	w := newTagged(t, "Deployment")
	first := w.spec("", "refresh: a,")
	w.edit(first)
	w.pushes++
	w.edit(w.spec("", "refresh: b,"))

	first.Restores = 1
	w.people.write(w.machines[0], "roll back", first)
	w.runFor(20 * time.Millisecond)
	w.edit(w.spec("", "refresh: a, args: [x],"))
	w.want("after both", "0")
}

// In this seed, a pod starts on both sides of a partition, and its tag moves in between.
func TestTheSurvivorOfTwoKeepsItsImage(t *testing.T) {
	_, err := run(withMembers(18949), hooks{weather: onePlace})
	report(t, err)
}
