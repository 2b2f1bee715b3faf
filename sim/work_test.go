//go:build system

package sim

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/wire"
)

// work is the cost of an event for all peers together.
type work struct{ entries, evaluations, childrenRead int }

func (l *large) workOf(event func()) work {
	sum := func(figure string) (n int) {
		for _, m := range l.running() {
			n += int(m.core.Figures()[figure])
		}
		return n
	}
	l.runFor(30 * time.Second)
	before := work{l.check.total, sum("evaluations"), sum("children_read")}
	event()
	l.runFor(30 * time.Second)
	return work{l.check.total - before.entries, sum("evaluations") - before.evaluations, sum("children_read") - before.childrenRead}
}

func TestALargeDeploymentTakesTheStartsOfItsPodsTogether(t *testing.T) {
	readsPerPod := func(replicas int) int {
		l := newLarge(t, hooks{})
		return l.workOf(func() { l.deploy(1, replicas, "1") }).childrenRead / replicas
	}
	if few, many := readsPerPod(50), readsPerPod(400); many > few {
		t.Errorf("a pod is read %d times among 50, and %d times among 400", few, many)
	}
}

func TestJoinsAndMovesCostAPeerTheSameAtAnySize(t *testing.T) {
	l := newLarge(t, hooks{})
	l.grow(6)
	l.deploy(4, 5, "1")
	key := l.machines[0].core.Objects("Pod")[0].Key

	among := func(size int) (join, move work) {
		l.grow(size - 1)
		join = l.workOf(func() { l.grow(size) })

		to := l.machines[size-1]
		move = l.workOf(func() {
			l.people.write(to, "move", peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{"lifecycle.machine": api.Str(to.name)}})
		})
		l.rest()
		if len(to.host.pods) != 1 {
			t.Fatalf("%d pods have moved to %s", len(to.host.pods), to.name)
		}
		return join, move
	}

	join, move := among(8)
	laterJoin, laterMove := among(24)
	if join.entries > 6 || laterJoin.entries > 6 || laterJoin.evaluations > 3*join.evaluations {
		t.Errorf("a join takes %+v among 8 machines, and %+v among 24", join, laterJoin)
	}
	if laterMove.entries > move.entries+4 || laterMove.evaluations > 3*move.evaluations { // slow steps add an entry
		t.Errorf("a move takes %+v among 8 machines, and %+v among 24", move, laterMove)
	}
}

func TestARolloutEvaluatesOnlyThePodsThatChange(t *testing.T) {
	perPod := func(replicas int) work {
		l := newLarge(t, hooks{})
		l.deploy(1, replicas, "1")
		all := l.workOf(func() { l.deploy(1, replicas, "2") })
		return work{entries: all.entries / replicas, evaluations: all.evaluations / replicas}
	}
	if few, many := perPod(10), perPod(100); many.entries > few.entries || many.evaluations > few.evaluations {
		t.Errorf("a pod takes %+v among 10, and %+v among 100", few, many)
	}
}

func TestTheStatusCountsRoutesThatTheLogLacks(t *testing.T) {
	s := newScenario(t, 3, noPods)
	s.join()
	s.runFor(time.Minute)

	seen, _ := s.machines[1].core.See(machineKey("m1"))
	shown := seen.Object.Status().Int("status.routes")
	recorded := api.Fields(seen.Folded.Registers()["routes"].Outputs).Int("status.routes")
	if shown != 3 || recorded == 3 {
		t.Errorf("the status has %d routes, and the log %d; want 3 in the status alone", shown, recorded)
	}
	s.wantRest()
}

func TestTheBudgetDoesNotHoldUpALargeRollout(t *testing.T) {
	virtualTimePerPod := func(replicas int) time.Duration {
		l := newLarge(t, hooks{})
		l.deploy(1, replicas, "1")
		began := l.now
		l.deploy(1, replicas, "2")
		return (l.now - began) / time.Duration(replicas)
	}
	if few, many := virtualTimePerPod(10), virtualTimePerPod(80); many > few {
		t.Errorf("a pod takes %v among 10, and %v among 80", few, many)
	}
}

func TestANewcomerDecidesNothingFromAPartialLog(t *testing.T) {
	l := newLarge(t, hooks{})
	l.grow(8)
	l.deploy(6, 25, "1")
	if join := l.workOf(func() { l.grow(9) }); join.entries > 6 {
		t.Errorf("the join takes %+v", join)
	}
}

func TestANewcomerThatNeverCatchesUpEndsItsWait(t *testing.T) {
	l := newLarge(t, hooks{})
	l.hooks.send = func(from *machine, e wire.Envelope) []wire.Envelope {
		if len(l.machines) == 4 && e.To == l.machines[3].id { // none of its comparisons ends
			switch m := e.Message.(type) {
			case wire.Digest:
				return nil
			case wire.Vector:
				m.Last = false
				e.Message = m
			}
		}
		return []wire.Envelope{e}
	}
	l.join()

	const pods = 24
	s := scenario{World: l.World, t: t}
	for i := range pods {
		s.apply(l.machines[0], fmt.Sprintf("{kind: Pod, name: p%d, spec: {%s}}", i, plain))
		l.runFor(25 * time.Second)
	}
	running := 0
	for _, m := range l.machines {
		running += len(m.host.pods)
	}
	if running != pods || l.violation != nil {
		t.Errorf("%d of %d pods run; %v", running, pods, l.violation)
	}
}
