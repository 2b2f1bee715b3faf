package sim

import (
	"fmt"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
)

func TestSecondReplicaWithEmptyVolumesNeedsTheSpecsWord(t *testing.T) {
	const own = `volumes: {data: {type: directory}}, containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}`
	s := newScenario(t, 3, appWith(own))
	m := s.machines[0]
	apply := func(fields string) peer.Edit {
		specs, err := m.core.Catalog().ParseYAML("specs", []byte(appWith(fields+own)))
		if err != nil {
			t.Fatal(err)
		}
		return peer.Edit{Kind: peer.EditApply, Key: appKey, Fields: specs[0].Fields}
	}
	scale := func(n int) peer.Edit { return patchOf(appKey, "spec.replicas", fmt.Sprint(n)) }
	fresh := apply("replicas: 2, ")
	fresh.Key.Name = "fresh"

	for _, step := range []struct {
		name    string
		edit    peer.Edit
		refused bool
		pods    int
	}{
		{"scale", scale(2), true, 1},
		{"an apply", apply("replicas: 2, "), true, 1},
		{"a new deployment", fresh, true, 1},
		{"a loop that scales", apply("scaling: auto, "), true, 1},
		{"it replicates", apply("replicas: 2, replicates: true, "), false, 2},
		{"existing replicas", apply("replicas: 2, "), false, 2},
		{"more of them", scale(3), false, 3},
		{"none", scale(0), false, 0},
		{"back to their volumes", scale(3), false, 3},
		{"one", scale(1), false, 1},
		{"beyond their volumes", scale(4), true, 1},
	} {
		_, fault := m.core.Plan("user:alice", []peer.Edit{step.edit})
		if (fault != nil) != step.refused || (fault != nil && fault.Code != api.Invalid) {
			t.Fatalf("%s: the plan says %v", step.name, fault)
		}
		s.write(m, step.edit)
		if got := len(s.hosts()); got != step.pods {
			t.Fatalf("%s: %d pods run, want %d", step.name, got, step.pods)
		}
	}
}

func TestReplicasWithoutVolumesDoNotCountAsReplication(t *testing.T) {
	const app = `replicas: 2, containers: {app: {image: "localhost/hello:1"}}`
	m := newScenario(t, 1, appWith(app)).machines[0]
	specs, err := m.core.Catalog().ParseYAML("specs", []byte(appWith(app+`, volumes: {data: {type: directory}}`)))
	if err != nil {
		t.Fatal(err)
	}
	if _, fault := m.core.Plan("user:alice", []peer.Edit{{Kind: peer.EditApply, Key: appKey, Fields: specs[0].Fields}}); fault == nil {
		t.Error("two replicas get an empty volume each")
	}
}
