package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// quietWorld returns a running cluster without faults, in which only the test acts.
func quietWorld(seed uint64) (*World, error) {
	w, err := newWorld(Config{Seed: seed, Peers: 3, Duration: time.Minute, Calm: true}, hooks{})
	if err != nil {
		return nil, err
	}
	for _, m := range w.machines {
		m.start()
	}
	w.runFor(warmUp)
	return w, nil
}

// edit writes a change set, and waits until the cluster is at rest.
func (w *World) edit(edits ...peer.Edit) {
	w.people.write(w.machines[0], fmt.Sprint(edits), edits...)
	for range 40 {
		w.runFor(3 * time.Second)
		if _, why := w.check.open(); why == "" {
			return
		}
	}
	_, why := w.check.open()
	w.fail(10, "after %v: %s", edits, why)
}

// processes returns the running containers of each pod, by the pod's name.
func (w *World) processes() map[string]string {
	all := map[string]string{}
	for _, m := range w.machines {
		for _, in := range m.host.pods {
			for _, name := range sortedIDs(in.containers) {
				all[in.name] += m.name + ":" + in.containers[name].status.ID + " "
			}
		}
	}
	return all
}

// anyEdit draws an edit of a pod, of a deployment, or of an object that they use. Tags move in between.
func anyEdit(w *World, r random.Source) peer.Edit {
	if r.Chance(0.3) {
		w.pushes++
	}
	const app = "spec.containers.app."
	f := api.Fields{app + "image": api.Str(movingTag), "spec.labels.tier": api.Str(fmt.Sprint(r.IntN(3)))}
	for _, option := range []api.Fields{
		{app + "refresh": `"1"`},
		{app + "args": `["a"]`},
		{app + "env.LEVEL": `"${config/c:level}"`},
		{app + "mounts.data.path": `"/data"`, "spec.volumes.data.copies": "1"},
	} {
		if r.Chance(0.8) {
			for path, value := range option { // the order has no effect
				f[path] = value
			}
		}
	}
	if f.Has("spec.volumes.data.copies") && r.Chance(0.4) {
		f["spec.volumes.data.onLoss"] = api.Str(pod.LossFailover)
	}

	key := func(kind, name string) api.Key { return api.Key{Kind: kind, Namespace: "default", Name: name} }
	switch n := r.IntN(20); {
	case n < 7:
		f["spec.replicas"], f["spec.replicates"], f["spec.unavailable"] = "2", "true", "1"
		return peer.Edit{Kind: peer.EditApply, Key: key("Deployment", "web"), Fields: f}
	case n < 12:
		return peer.Edit{Kind: peer.EditApply, Key: key("Pod", "solo"), Fields: f}
	case n < 14:
		return specs.Patch(r, key("Pod", "solo"))
	case n < 15:
		return peer.Edit{Kind: peer.EditApply, Key: key("Config", "c"), Fields: api.Fields{"spec.values.level": f["spec.labels.tier"]}}
	case n < 17:
		guest := api.Fields{app + "image": f[app+"image"], app + "mounts.data.path": `"/data"`, app + "mounts.data.volume": `"solo-data"`}
		return peer.Edit{Kind: peer.EditApply, Key: key("Pod", "guest"), Fields: guest}
	}
	return specs.Database(r, r.IntN(2))
}

// announces reports whether plans tell a person that a pod's containers will not keep running.
func announces(plans []peer.ObjectPlan, o *lifecycle.Object) bool {
	parent := o.Fields.String("spec.parent.object")
	for _, p := range plans {
		if p.Outcome.Key == o.Key {
			return slices.ContainsFunc(p.Steps, func(s lifecycle.PlanStep) bool { return s.Step == "container" && s.Action != "stay" })
		}
	}
	for _, p := range plans {
		for _, concern := range p.Concerns {
			named := strings.HasPrefix(concern, o.Key.String()+":") || strings.HasPrefix(concern, cmp.Or(parent, "?")+":")
			if (named || p.Outcome.Key.String() == parent) && strings.Contains(concern, "restart") {
				return true
			}
		}
		for _, move := range p.Moves {
			if slices.ContainsFunc(pod.Volumes(o.Key, o.Fields), func(n lifecycle.Need) bool { return n.Key == move.Volume }) {
				return true
			}
		}
	}
	return false
}

// checkPlan checks invariant 16 for one edit. It returns how many pods were to keep running.
func (w *World) checkPlan(edit peer.Edit) (kept int) {
	core := w.machines[0].core
	plans, fault := core.Plan("user:alice", []peer.Edit{edit})
	if fault != nil {
		return 0
	}

	// An unfinished earlier edit may restart a pod at any time.
	var staying []string
	for _, o := range core.List("Pod") {
		parent, _ := core.Catalog().ParseKey(cmp.Or(o.Object.Fields.String("spec.parent.object"), o.Object.Key.String()))
		owner, _ := core.See(parent)
		if o.Eval.Verdict == lifecycle.Converged && owner.Eval.Verdict == lifecycle.Converged && !announces(plans, o.Object) {
			staying = append(staying, o.Object.Key.Name)
		}
	}

	before := w.processes()
	w.edit(edit)
	after := w.processes()
	for _, name := range staying {
		if before[name] != after[name] {
			w.fail(16, "%s ran as %s and runs as %s after %s changed by %v; the plan said %q",
				name, before[name], after[name], edit.Key, plans[0].Diff, plans[0].Concerns)
		}
	}
	return len(staying)
}

// TestWhatAPlanSaysStaysStays checks invariant 16. FIRST and SEEDS select the seeds.
func TestWhatAPlanSaysStaysStays(t *testing.T) {
	var mu sync.Mutex // guards kept
	kept, first, n := 0, number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(60))
	each(first, n, func(seed uint64) {
		w, err := quietWorld(seed)
		if err != nil {
			t.Error(err)
			return
		}
		w.edit(peer.Edit{Key: api.Key{Kind: "Config", Namespace: "default", Name: "c"}, Fields: api.Fields{"spec.values.level": `"0"`}})

		count := 0
		for i := 0; i < 20 && w.violation == nil; i++ {
			count += w.checkPlan(anyEdit(w, w.random.people))
		}
		if w.violation != nil {
			t.Errorf("seed %d: invariant %d violated: %s", seed, w.violation.Invariant, w.violation.Message)
		}

		mu.Lock()
		defer mu.Unlock()
		kept += count
	})
	if kept < 20*int(n) {
		t.Errorf("plans let only %d pods keep running in %d seeds", kept, n)
	}
}
