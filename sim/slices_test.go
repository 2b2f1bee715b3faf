package sim

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Long reads and indexes hold while objects come and go, peers start again, and hardly any object is cached.
func TestReadsDuringAStorm(t *testing.T) {
	few := hooks{config: func(_ *machine, cfg *peer.Config, _ *peer.Recovery) { cfg.Warm = 2 }}
	for seed := uint64(1); seed <= sampled(4); seed++ {
		w, err := newWorld(short(seed), few)
		report(t, err)
		for _, m := range w.machines {
			m.start()
		}
		w.runFor(warmUp)
		w.beginStorm()

		reads := map[*peer.Core]*slowRead{}
		for range 300 {
			w.runFor(200 * time.Millisecond)
			for _, m := range w.running() {
				if r := reads[m.core]; r == nil || r.Done() {
					reads[m.core] = &slowRead{explain.NewExamination(m.explainer()), m.core.List("")}
				} else {
					r.step(t, m.core)
				}
				compareIndexWithScan(t, m.core.Cluster(nil))
			}
		}
	}
}

// slowRead is an examination with one step in each slice.
type slowRead struct {
	*explain.Examination
	lasting []engine.Seen // the objects that have existed at every step
}

func (r *slowRead) step(t *testing.T, c *peer.Core) {
	r.lasting = slices.DeleteFunc(r.lasting, func(s engine.Seen) bool {
		_, exists := c.See(s.Object.Key)
		return !exists || explain.Expelled(c, s.Object.Key)
	})
	if r.Next(); !r.Done() {
		return
	}

	for _, p := range explain.Problems(r.Explainer, r.Seen) {
		if p.Sentence == "" {
			t.Errorf("the problem %s has no sentence", p.ID())
		}
	}
	for _, want := range r.lasting {
		found := slices.DeleteFunc(slices.Clone(r.Seen), func(s engine.Seen) bool { return s.Object.Key != want.Object.Key })
		if len(found) != 1 {
			t.Errorf("%s is listed %d times", want.Object.Key, len(found))
		}
	}
}

func compareIndexWithScan(t *testing.T, v lifecycle.View) {
	state := func(o *lifecycle.Object) string { return o.ID + " on " + lifecycle.OutlineOf(o).Machine }
	byState := lifecycle.Index{Name: "states", Terms: func(o *lifecycle.Object) []string { return []string{"any", state(o)} }}

	for _, kind := range []string{"Pod", "Deployment"} {
		all := v.Objects(kind)
		if n := len(byState.Find(v, kind, "any")); n != len(all) {
			t.Fatalf("the index has %d objects of the kind %s, want %d", n, kind, len(all))
		}
		for _, o := range all {
			if len(byState.Find(v, kind, state(o))) != 1 {
				t.Fatalf("the index lacks %s as %s", o.Key, state(o))
			}
		}
	}
}
