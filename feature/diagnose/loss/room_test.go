package loss

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"starling.dev/starling/sched"
)

func fits(need sched.Need, m sched.Machine) bool {
	return m.UsedCPU+need.CPU <= m.CPU && m.UsedMemory+need.Memory <= m.Memory
}

// canBeBlocked tries all ways to place some of the others first.
func canBeBlocked(need sched.Need, others []*mover, machines []sched.Machine) bool {
	if len(others) == 0 {
		return !slices.ContainsFunc(machines, func(m sched.Machine) bool { return fits(need, m) })
	}
	for i, m := range machines {
		if next := slices.Clone(machines); fits(others[0].need, m) {
			next[i].UsedCPU, next[i].UsedMemory = m.UsedCPU+others[0].need.CPU, m.UsedMemory+others[0].need.Memory
			if canBeBlocked(need, others[1:], next) {
				return true
			}
		}
	}
	return canBeBlocked(need, others[1:], machines)
}

func moverOf(need sched.Need, machines []sched.Machine) *mover {
	m := &mover{}
	m.setRoom(need, slices.DeleteFunc(slices.Clone(machines), func(m sched.Machine) bool { return !fits(need, m) }), "")
	return m
}

func TestAPodIsPromisedRoomOnlyIfNoOrderTakesIt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var machines []sched.Machine
		for i := range rapid.IntRange(1, 3).Draw(t, "machines") {
			size := rapid.Int64Range(1, 8)
			machines = append(machines, sched.Machine{Name: fmt.Sprint(i), CPU: size.Draw(t, "cpu"), Memory: size.Draw(t, "memory") << 30})
		}
		var movers []*mover
		for range rapid.IntRange(1, 6).Draw(t, "pods") {
			size := rapid.Int64Range(0, 4)
			movers = append(movers, moverOf(sched.Need{CPU: size.Draw(t, "cpu"), Memory: size.Draw(t, "memory") << 30}, machines))
		}

		if movers[0].alwaysFits(movers) && canBeBlocked(movers[0].need, movers[1:], machines) {
			t.Fatal("the others can take its room")
		}
	})
}

func TestEqualPodsThatFillTheMachinesExactlyAllFit(t *testing.T) {
	machines := []sched.Machine{{Name: "m1", Memory: 4 << 30}, {Name: "m2", Memory: 4 << 30}}
	for pods, want := range map[int]bool{4: true, 5: false} {
		var movers []*mover
		for range pods {
			movers = append(movers, moverOf(sched.Need{Memory: 2 << 30}, machines))
		}
		if got := movers[0].alwaysFits(movers); got != want {
			t.Errorf("of %d pods, one always fits: %t", pods, got)
		}
	}
}
