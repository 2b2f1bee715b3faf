package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/wire"
)

// bystanders is a cluster on a fast network, whose pods all run on one machine. Its push trees have formed.
type bystanders struct {
	scenario
	worker *machine
	pods   int
}

// atOnce is enough for a few messages and syncs there, and shorter than any timer of the replication.
const atOnce = 5 * time.Millisecond

func newBystanders(t *testing.T, machines int) *bystanders {
	fast := hooks{weather: func(w *weather) { w.delay, w.sync = 100*time.Microsecond, 200*time.Microsecond }}
	s := scenarioWith(t, Config{Seed: 7, Peers: machines, Duration: time.Minute, Calm: true}, fast)
	s.trace.out = nil
	t.Cleanup(func() {
		if s.violation != nil { // such as an acknowledgement or an announcement of an entry that is not synced
			t.Error(s.violation)
		}
	})

	b := &bystanders{scenario: s, worker: s.machines[0]}
	s.label(b.worker, "yes")
	for range 10 {
		b.startPod()
		b.runFor(time.Second)
	}
	return b
}

func (b *bystanders) edit(e peer.Edit) {
	b.people.ask(b.worker, "edit", "user:alice", func(peer.Answer) {}, []peer.Edit{e})
}

func (b *bystanders) startPod() api.Key {
	b.pods++
	text := fmt.Appendf(nil, `{kind: Pod, name: p%d, spec: {require: {data: "yes"}, %s}}`, b.pods, plain)
	specs, err := kinds.Catalog().ParseYAML("pod", text)
	if err != nil {
		b.t.Fatal(err)
	}
	b.edit(peer.Edit{Kind: peer.EditApply, Key: specs[0].Key, Fields: specs[0].Fields})
	return specs[0].Key
}

// wantEverywhere waits until a condition holds on the worker, and checks that it holds on all machines a while later.
func (b *bystanders) wantEverywhere(what string, within time.Duration, holds func(*machine) bool) {
	b.t.Helper()
	for end := b.now + time.Minute; !holds(b.worker) && b.now < end && b.violation == nil; {
		b.runFor(time.Millisecond)
	}
	b.runFor(within)
	for _, m := range b.running() {
		if !holds(m) {
			b.t.Errorf("%s: %s does not know after %v", what, m.name, within)
		}
	}
}

func stepIsDone(key api.Key, step string) func(*machine) bool {
	return func(m *machine) bool {
		o, ok := m.core.Cluster(nil).Object(key)
		return ok && o.Results[step].Phase == lifecycle.PhaseDone
	}
}

func TestAForeignPodCostsLittleAtAnySize(t *testing.T) {
	for _, machines := range []int{8, 16} {
		const pods = 10
		b, counts, weight := newBystanders(t, machines), map[string]float64{}, 1/float64(pods*(machines-1))
		b.hooks.early = func(m *machine, r *peer.Ready) peer.Ready {
			count := func(what string, happened bool) {
				if happened && m != b.worker {
					counts[what] += weight
				}
			}
			count("turns", true)
			count("syncs", !r.Commit.Empty())
			count("wake-ups of local followers", r.LookedHere)
			for _, e := range r.Send {
				_, is := e.Message.(wire.Have)
				count("announcements", is)
			}
			return peer.Ready{}
		}

		for range pods {
			b.startPod()
			b.runFor(time.Second)
		}
		weight = -weight // subtracts the cost of rest
		b.runFor(pods * time.Second)

		t.Logf("%d machines: %v", machines, counts)
		for what, limit := range map[string]float64{"turns": 20, "syncs": 5.2, "announcements": 16, "wake-ups of local followers": 0.5} {
			if counts[what] > limit {
				t.Errorf("among %d machines, a foreign pod costs %.1f %s, want at most %v", machines, counts[what], what, limit)
			}
		}
	}
}

func TestOnlyInterimResultsWait(t *testing.T) {
	b := newBystanders(t, 5)
	for range 5 {
		key := b.startPod()
		b.wantEverywhere("the address", atOnce, stepIsDone(key, "address"))
		b.wantEverywhere("a new endpoint", atOnce, stepIsDone(key, "ready"))

		b.awaitInterim()
		b.edit(peer.Edit{Kind: peer.EditDelete, Key: key})
		b.wantEverywhere("a deletion", atOnce, func(m *machine) bool {
			o, ok := m.core.Cluster(nil).Object(key)
			return !ok || o.Deleted
		})
		b.runFor(5 * time.Second)
		b.wantEverywhere("an interim result", 500*time.Millisecond+atOnce, stepIsDone(b.awaitInterim(), "network"))
		b.runFor(5 * time.Second)
	}
}

// awaitInterim starts a pod, and returns when only the worker has the result of its step network.
func (b *bystanders) awaitInterim() api.Key {
	for range 5 { // anti-entropy may come between
		key := b.startPod()
		b.runFor(50 * time.Millisecond)
		if done := stepIsDone(key, "network"); done(b.worker) && !done(b.machines[1]) {
			return key
		}
	}
	b.t.Fatal("no result waits")
	return api.Key{}
}

func TestInterimResultsSurviveAPowerCut(t *testing.T) {
	b := newBystanders(t, 3)
	done := stepIsDone(b.awaitInterim(), "network")
	b.worker.cutPower()
	b.worker.start()
	if !done(b.worker) {
		t.Fatal("the result was not synced")
	}
	b.wantEverywhere("the result", 10*time.Second, done)
}

func TestInterimResultsDelayNoRemovalOrDemotion(t *testing.T) {
	b := newBystanders(t, 5)
	removed := b.machines[4]
	removed.cutPower()
	b.awaitInterim()
	b.removeAt(b.worker, removed, func() { removed.gone, removed.removed = true, true })
	b.wantEverywhere("a removal", atOnce, func(m *machine) bool {
		known, _ := m.core.Trust().ByID(removed.id)
		return known.Removed
	})

	b.runFor(time.Minute)
	b.awaitInterim()
	for range 2 { // the driver repeats it until another manager has all entries
		b.worker.post(peer.Demote{})
		b.runFor(atOnce)
	}
	for _, m := range b.running() {
		if m.core.Trust().IsManager(b.worker.id) {
			t.Errorf("%s does not know of the demotion", m.name)
		}
	}
}

func TestALostPushIsRepairedBesideDeadNeighbours(t *testing.T) {
	for dead := range 4 {
		b := newBystanders(t, 12)
		ring := slices.SortedFunc(slices.Values(b.machines), func(x, y *machine) int { return x.id.Compare(y.id) })
		opposite := func(offset int) *machine { return ring[(slices.Index(ring, b.worker)+6+offset)%len(ring)] }
		for _, offset := range []int{-1, 1, 2}[:dead] {
			opposite(offset).cutPower()
		}

		asked := map[crdt.MachineID]bool{}
		b.hooks.send = func(from *machine, e wire.Envelope) []wire.Envelope {
			switch e.Message.(type) {
			case wire.Graft:
				asked[from.id] = true
			case wire.Digest:
				return nil
			case wire.Push:
				if e.To == opposite(0).id && !asked[e.To] {
					return nil
				}
			}
			return []wire.Envelope{e}
		}

		key := b.startPod()
		b.wantEverywhere(fmt.Sprint(dead, " dead neighbours"), 50*time.Millisecond, func(m *machine) bool {
			_, ok := m.core.Cluster(nil).Object(key)
			return ok
		})
	}
}
