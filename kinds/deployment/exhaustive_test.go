package deployment

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// These tests visit every state that a few pods can reach, in every order of events. The model is in model_test.go.

// depth returns how many edits, crashes, deletions, drains and balances a search combines. The steps of pods and the decisions
// between them are not limited.
func (s setup) depth() int {
	switch {
	case s.replicas == 1:
		return 4
	case s.surge <= 1:
		return 3
	}
	return 2
}

// setups returns each combination of bounds and circumstances.
func setups() (list []setup) {
	for replicas := 1; replicas <= maxReplicas; replicas++ {
		for _, b := range []bounds{{replicas, 0, 1}, {replicas, 0, 2}, {replicas, 1, 0}, {replicas, 1, 1}, {replicas, 2, 0}} {
			if b.surge > replicas || b.unavailable > replicas {
				continue
			}
			list = append(list, setup{bounds: b})
			if b.surge > 0 {
				list = append(list, setup{bounds: b, full: true})
			}
		}
		list = append(list, setup{bounds: bounds{replicas, 0, 1}, volumes: true})
	}
	return list
}

func TestEveryOrderOfEventsKeepsTheInvariants(t *testing.T) {
	for _, s := range setups() {
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			found := explore(s, s.depth())
			if found.fault != "" {
				t.Fatal(found.fault)
			}
			t.Logf("%d states", len(found.worlds))
		})
	}
}

func TestTheSearchFindsAnUnprovenRevisionThatSpreads(t *testing.T) {
	for cause, planted := range map[string]setup{
		"crashes":     {bounds: bounds{1, 1, 0}, noCandidates: true},
		"wrong probe": {bounds: bounds{3, 0, 1}, trustsReadiness: true},
	} {
		fault := explore(planted, 2).fault
		if !strings.Contains(fault, "invariant 20") || !strings.Contains(fault, cause) {
			t.Errorf("the search found this, want a breach of invariant 20 after %q:\n%s", cause, fault)
		}
	}
}

// search is a breadth-first search over worlds.
type search struct {
	setup
	worlds []world
	index  map[world]int32
	// from and how say by which event each world was first reached.
	from []int32
	how  []event
	// sources lists, for each world, those that reach it without a disturbance.
	sources [][]int32
	fault   string
}

// explore returns all worlds within a number of disturbances, or stops at the first fault. Worlds with fewer are visited first, so each
// is visited once, with as many left as possible.
func explore(s setup, depth int) *search {
	x := &search{setup: s, index: map[world]int32{}}
	x.visit(s.start(), 0, event{})

	for level, next := 0, 0; x.fault == ""; level++ {
		first := next
		for ; next < len(x.worlds) && x.fault == ""; next++ {
			x.step(int32(next))
		}
		if level == depth {
			break
		}
		for i := first; i < next; i++ {
			for e, w := range s.disturb(x.worlds[i]) {
				x.visit(w, int32(i), e)
			}
		}
	}

	if x.fault == "" {
		x.checkEnds()
	}
	return x
}

func (x *search) visit(w world, from int32, how event) int32 {
	i, seen := x.index[w]
	if !seen {
		i = int32(len(x.worlds))
		x.index[w] = i
		x.worlds, x.from, x.how, x.sources = append(x.worlds, w), append(x.from, from), append(x.how, how), append(x.sources, nil)
	}
	return i
}

// step visits the worlds that follow from one by a decision, or by a step of a pod.
func (x *search) step(i int32) {
	follow := func(w world, how event) {
		j := x.visit(w, i, how)
		x.sources[j] = append(x.sources[j], i)
	}

	for _, overdue := range []bool{false, true} {
		decided, isStuck, fault := x.decide(x.worlds[i], overdue)
		if fault != "" {
			x.fail(i, fault)
			return
		}
		follow(decided, event{what: "the deployment decides"})
		if !isStuck {
			break
		}
	}
	for e, w := range x.progress(x.worlds[i]) {
		follow(w, e)
	}
}

// checkEnds checks that each rollout can finish without a further disturbance.
func (x *search) checkEnds() {
	ends := make([]bool, len(x.worlds))
	var queue []int32
	for i, w := range x.worlds {
		if x.hasEnded(w) {
			ends[i], queue = true, append(queue, int32(i))
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		for _, i := range x.sources[queue[0]] {
			if !ends[i] {
				ends[i], queue = true, append(queue, i)
			}
		}
	}

	if i := slices.Index(ends, false); i >= 0 {
		x.fail(int32(i), "the rollout can never finish")
	}
}

// fail records a fault with the events that lead to it.
func (x *search) fail(i int32, fault string) {
	lines := []string{fault}
	for ; i > 0; i = x.from[i] {
		lines = append(lines, fmt.Sprintf("%-40s %s", x.how[i], x.worlds[i]))
	}
	slices.Reverse(lines)
	x.fault = strings.Join(lines, "\n")
}
