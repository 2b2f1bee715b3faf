package sched

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// Each pod is placed by a peer that sees any of those placed before it.
func TestKinSpreadWhateverEachPeerSees(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		count, total := rapid.IntRange(1, 5).Draw(t, "machines"), rapid.IntRange(2, 9).Draw(t, "pods")
		ranks := make([]int, total)
		for i := range ranks {
			ranks[i] = i
		}

		var placed []string
		on := map[string]int{}
		for _, rank := range rapid.Permutation(ranks).Draw(t, "order") {
			seen := map[string]int{}
			for _, name := range placed {
				if rapid.Bool().Draw(t, "seen") {
					seen[name]++
				}
			}
			var machines []Machine
			for i := range count {
				name := fmt.Sprint("m", i)
				machines = append(machines, Machine{Name: name, Standing: "ready", CPU: 1000 << i, Memory: 1 << 30, Kin: seen[name]})
			}
			name := Place(Need{ID: fmt.Sprint(rank), Kin: Kin{Seed: "etcd", Total: total, Rank: rank}}, machines).Machine
			placed = append(placed, name)
			on[name]++
		}

		for name, n := range on {
			if share := (total + count - 1) / count; n > share {
				t.Fatalf("%s has %d of %d pods", name, n, total)
			}
		}
	})
}
