package sim

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/specs"
)

// appOf returns the specs of an app and its database.
func appOf(image string) string {
	const spec = `
{kind: Deployment, name: db, spec: {volumes: {data: {type: directory}},
  containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}}}
---
{kind: Deployment, name: app, spec: {dependsOn: [deployment/db], containers: {app: {image: %q}}}}`
	return fmt.Sprintf(spec, image)
}

// update applies specs with snapshots, and returns its point.
func (s shop) update(text string) rollback.Point {
	at, edits := s.machines[0], s.editsOf(text)
	before := len(rollback.Points(at.core))
	plans, fault := at.core.Plan("user:alice", edits)
	if fault != nil {
		s.t.Fatal(fault)
	}
	for _, take := range rollback.NewPlan(at.core, plans, true, projects.NeverServed).Takes {
		edits = append(edits, take.Mark(fmt.Sprint(at.clock().Unix()), at.clock()))
	}
	s.write(at, edits...)
	s.runFor(3 * time.Minute)

	points := rollback.Points(at.core)
	if len(points) != before+1 {
		s.t.Fatalf("the update has no point:\n%s", s.lastLines())
	}
	return points[before]
}

// wantWayBack checks the point to which a rollback of the app or its project returns.
func (s shop) wantWayBack(when string, want rollback.Point) {
	s.t.Helper()
	for _, key := range []api.Key{appKey, {Namespace: appKey.Namespace}} {
		if got, fault := rollback.Find(s.machines[0].core, key, ""); fault != nil || got.Set != want.Set {
			s.t.Errorf("%s, %s goes back to before %s (%v), want %s", when, key, got.Set, fault, want.Set)
		}
	}
}

func TestARollbackWithDataPassesOverRetries(t *testing.T) {
	s := shop{scenario: newScenario(t, 3, appOf("localhost/hello:1"))}
	core := s.machines[0].core
	s.update(appOf("localhost/hello:2"))
	first := s.update(appOf(specs.ImageMissing))
	s.wantWayBack("after a failure", first)

	s.apply(s.machines[0], "{kind: Config, name: unrelated, spec: {values: {a: b}}}")
	second := s.update(appOf(specs.ImageMissing) + "\n---\n{kind: Config, name: fix, spec: {values: {a: b}}}\n---\n" +
		"{kind: Pod, name: helper, spec: {dependsOn: [deployment/app], containers: {app: {image: localhost/hello:1}}}}")
	s.update(appOf("localhost/hello:3"))
	s.wantWayBack("after two retries", first)
	if got := rollback.CommandWithData(core, second.Set); got != "peer rollback "+first.Set+" --with-data" {
		t.Errorf("the way back from a retry is %q", got)
	}

	point, _ := rollback.FindSet(core, first.Set)
	restore, fault := rollback.WithData(core, point, "id", s.machines[0].clock())
	got := map[string]string{}
	for _, e := range restore.Specs {
		got[e.Key.Name] = fmt.Sprint(e.Kind == peer.EditDelete, e.Fields.String("spec.containers.app.image"))
	}
	if want := "map[app:falselocalhost/hello:2 fix:true helper:true]"; fault != nil || fmt.Sprint(got) != want {
		t.Errorf("it restores %v (%v), want %s", got, fault, want)
	}

	s.wantWayBack("once a retry has served", s.update(appOf("localhost/hello:4")))
}

func TestAnUpdateDuringAnOutageIsNoRetry(t *testing.T) {
	s := shop{scenario: newScenario(t, 3, appOf("localhost/hello:1"))}
	s.update(appOf("localhost/hello:2"))
	for range 6 {
		s.exitAll(1)
		s.runFor(2 * time.Second)
	}
	s.wantWayBack("after an update that has served", s.update(appOf("localhost/hello:3")))
}
