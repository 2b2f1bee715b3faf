package server_test

import (
	"fmt"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// allocations returns how often the check of an operator's edit allocates, which stands for its work.
func (m *machine) allocations(w *admit.Weakened, document string) (count float64) {
	e := m.request(document).GetEdits()[0]
	key := api.Key{Kind: e.GetKey().GetKind(), Namespace: e.GetKey().GetNamespace(), Name: e.GetKey().GetName()}
	edits := []peer.Edit{{Kind: peer.EditApply, Key: key, Fields: e.GetFields()}}

	must(m.t, m.rig.Driver.Query(m.t.Context(), func(c *peer.Core) {
		count = testing.AllocsPerRun(20, func() {
			if why := admit.Privilege(c, w, edits); why != "" {
				m.t.Error(why)
			}
		})
	}))
	return count
}

func TestTheCheckOfAWriteDoesNotGrowWithTheWorkloads(t *testing.T) {
	m, w := newMachine(t), &admit.Weakened{}
	add := func(from, to int) {
		var specs []string
		for i := from; i < to; i++ {
			specs = append(specs,
				workload(fmt.Sprint("Deployment shop/d", i), "args: [x]"),
				workload(fmt.Sprint("Job shop/j", i), "args: [x]"),
				workload(fmt.Sprint("Deployment bank/d", i), weak+"args: [x]"),
			)
		}
		m.admin.apply(specs...)
	}

	add(0, 1)
	few := map[string]float64{}
	for _, write := range []string{
		object("Config shop/c", "values: {a: b}"),
		workload("Deployment shop/d0", "args: [y]"),
		workload("Pod shop/p", "env: {P: '${secret/db:password}'}, mounts: {v: {path: /v, volume: state}}"),
	} {
		few[write] = m.allocations(w, write)
	}

	add(1, 30)
	for write, before := range few {
		if after := m.allocations(w, write); after > 1.1*before+5 { // other goroutines count too
			t.Errorf("%s: %v allocations beside 3 workloads, and %v beside 90", write, before, after)
		}
	}
}
