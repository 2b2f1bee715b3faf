package imagestore

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestNearHoldersShareTheWorkBeforeFarOnes(t *testing.T) {
	far, a, b := Member{Host: "far", Far: true}, Member{Host: "a"}, Member{Host: "b"}
	w := &swarm{given: map[Member]int64{}}
	for range 4 {
		w.choose([]Member{far, a, b}, 10)
	}
	if w.given[a] != 20 || w.given[b] != 20 {
		t.Errorf("the members were given %v", w.given)
	}
	if got := w.choose([]Member{far}, 10); got != far {
		t.Errorf("without a near holder, it chooses %v", got)
	}
}

func TestNearMembersAreAskedFirstEvenWithAnOlderImage(t *testing.T) {
	near := Member{Host: "near"}
	w := &swarm{members: []Member{near}, named: map[Member]version{}}
	for i := range 20 {
		m := Member{Host: fmt.Sprint("far", i), Far: true}
		w.members, w.named[m] = append(w.members, m), version{since: time.Unix(1e9, 0)}
	}
	if first := w.waves()[0]; !slices.Contains(first, near) || len(first) != firstAsked+1 {
		t.Errorf("it asks %v first", first)
	}
}
