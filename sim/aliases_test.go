package sim

import (
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/peer"
)

// TestAliases lets machines choose the same alias under all faults. FIRST and SEEDS select the seeds.
func TestAliases(t *testing.T) {
	total, first, n := newFigures(), number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(120))
	var mu sync.Mutex // guards total
	each(first, n, func(seed uint64) {
		r, err := run(short(seed), hooks{weather: func(w *weather) { w.aliases = true }})
		mu.Lock()
		defer mu.Unlock()
		total.Add(r.Figures)
		report(t, err)
	})

	if conflicts := total.Sometimes["two pods have chosen one alias"]; conflicts < int(n)/4 {
		t.Errorf("%d conflicts in %d seeds", conflicts, n)
	}
}

// applyText applies the specs of a file in a quiet world.
func applyText(t *testing.T, w *World, text string) {
	t.Helper()
	specs, err := kinds.Catalog().ParseYAML("specs.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}

	var edits []peer.Edit
	for _, s := range specs {
		edits = append(edits, peer.Edit{Kind: peer.EditApply, Key: s.Key, Fields: s.Fields})
	}
	w.edit(edits...)
	if w.violation != nil {
		t.Fatal(w.violation)
	}
}

func TestAnAliasLastsThroughEditsStopsAndMoves(t *testing.T) {
	w, err := quietWorld(1)
	if err != nil {
		t.Fatal(err)
	}
	spec := func(args string) string {
		return `{kind: Deployment, name: web, spec: {network: {alias: true}, containers: {app: {image: "localhost/hello:1", ports: {a: 1}, ` +
			`args: [` + args + `]}}}}`
	}
	state := func() (aliases [2]string, key api.Key, machine string) {
		d, p := w.machines[0].core.Objects("Deployment")[0], w.machines[0].core.Objects("Pod")[0]
		return [2]string{alias.Of(d).String(), alias.Of(p).String()}, p.Key, p.Status().String("status.machine")
	}

	applyText(t, w, spec("one"))
	first, key, home := state()
	if first[0][:7] != "172.16." || first[1][:7] != "172.16." || first[0] == first[1] {
		t.Fatalf("the deployment and its pod have the aliases %v", first)
	}

	applyText(t, w, spec("two"))
	for _, target := range []string{api.TargetStopped, api.TargetReady} {
		edit := peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{"lifecycle.target": api.Str(target)}}
		w.people.write(w.machines[0], "switch to "+target, edit)
		w.runFor(10 * time.Second)
	}
	drained := api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}
	w.edit(peer.Edit{Kind: peer.EditPatch, Key: api.Key{Kind: "Machine", Name: home}, Fields: drained})

	if now, _, machine := state(); now != first || machine == home || w.violation != nil {
		t.Errorf("from %s to %s, the aliases went from %v to %v; %v", home, machine, first, now, w.violation)
	}
}

func TestDeploymentsThatWaitForEachOtherSaySo(t *testing.T) {
	w, err := quietWorld(1)
	if err != nil {
		t.Fatal(err)
	}
	const containers = `containers: {app: {image: "localhost/hello:1"}}`
	applyText(t, w, "{kind: Deployment, name: a, spec: {dependsOn: [deployment/b], "+containers+"}}\n---\n"+
		"{kind: Deployment, name: b, spec: {dependsOn: [deployment/a], "+containers+"}}")

	r := w.machines[0].core.Objects("Pod")[0].Results["objects"]
	if want := "deployment/a requires deployment/b requires deployment/a"; r.Code != api.RequirementCycle || r.Message[:len(want)] != want {
		t.Errorf("got %s: %s", r.Code, r.Message)
	}
}
