package engine

import (
	"bytes"
	"crypto/ed25519"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/voters"
)

// alone returns the engine of the only machine of a cluster, without a startup scan.
func alone(t *testing.T) *Engine {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	log, err := identity.Begin(identity.BeginConfig{Name: "test", MachineName: "m1", RootKey: ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, ed25519.SeedSize)), MachineKey: key, Clock: identity.ClockAt(now)}, bytes.NewReader(make([]byte, 4096)))
	if err != nil {
		t.Fatal(err)
	}
	pub := key.Public().(ed25519.PublicKey)
	ground := turn.New(turn.Machine{ID: identity.IDOf(pub), Name: "m1"}, turn.NewDirectory(log), 1, now)
	rep, err := replica.New(replica.Config{
		PublicKey: pub, Sign: crdt.Ed25519Signer(key), HashAt: func(crdt.ActorID, uint64) (crdt.ID, bool) { return crdt.ID{}, false },
	}.WithDefaults(), ground)
	if err != nil {
		t.Fatal(err)
	}
	all, err := registry.Kinds()
	if err != nil {
		t.Fatal(err)
	}
	voting := voters.New(voters.Config{Self: ground.Self.ID, Name: "m1", Clock: &ground.Clock, Random: ground.Random, Trust: ground.Trust}, struct {
		*turn.Turn
		*turn.Members
	}{ground, ground.Members})
	e := New(Config{Kinds: all, Warm: 16}, ground, rep, voting, voters.NewSilence(voting))
	e.barrier.late = false
	return e
}

// apply creates an object from YAML.
func (e *Engine) apply(t *testing.T, text string) *tracked {
	t.Helper()
	specs, err := kinds.Catalog().ParseYAML("test", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	ref := crdt.Ref(specs[0].Key)
	ops := registry.Ops(api.EditsForApply(api.Fields{}, specs[0].Fields))
	e.Record(crdt.Change{Object: ref, Author: "user:alice", Ops: append([]crdt.Op{{Kind: crdt.OpCreate}}, ops...)})
	return e.table.objects[ref]
}

const web = "kind: Pod\nname: web\nspec:\n  containers: {app: {image: localhost/hello:1, resources: {cpu: 100m, memory: 64Mi}}}\n"

// Nothing is undone before the startup scan has finished, even for pods that the disk does not
// know: it may be older than everything that runs.
func TestNothingIsUndoneBeforeTheSweep(t *testing.T) {
	e := alone(t)
	web := e.apply(t, web)
	step, _ := web.kind.Graph.Step("network")
	undo := lifecycle.Run{Step: &step, Undo: true}
	if e.barrier.awaitsStart(web, undo) {
		t.Error("it waits although the machine was scanned")
	}
	if e.barrier.unscanned = true; !e.barrier.awaitsStart(web, undo) {
		t.Error("the network would be taken from what may run")
	}
}

// A disk that was restored from before an edit holds a smaller reservation. The pod is admitted
// again; otherwise its additional resources could go to another pod.
func TestAPromiseFromBeforeAnEdit(t *testing.T) {
	e := alone(t)
	web := e.apply(t, web)
	id, given := web.snap().ID, web.kind.Reserve(web.snap().Fields)
	less, more := given, given
	less.CPU--
	more.CPU++
	for _, tt := range []struct {
		held  lifecycle.Reservation
		again bool
	}{{given, false}, {more, false}, {less, true}, {lifecycle.Reservation{CPU: given.CPU}, true}} {
		if e.held.set(id, tt.held); e.evaluator.adopts(web, "admit") != tt.again {
			t.Errorf("of %+v %+v is held; it is promised again: %v, want %v", given, tt.held, !tt.again, tt.again)
		}
	}
	if e.held.strike(id); !e.evaluator.adopts(web, "admit") {
		t.Error("what is not held at all is not promised again")
	}
}

// A cached verdict is invalid once the object has changed, even before its next evaluation.
func TestStandingOfWhatHasChanged(t *testing.T) {
	e := alone(t)
	rule := e.apply(t, "kind: Allow\nname: all\nspec: {to: {labels: {app: web}}, from: {labels: {app: client}}}\n")
	e.Settle()
	if e.evaluator.verdictOf(rule) != lifecycle.Converged {
		t.Fatalf("it is %s", rule.verdict)
	}
	rule.verdict = lifecycle.Progressing // as it was before the change
	e.table.mark(rule.ref)
	if s := (&view{e: e.evaluator}).Standing("allow/all"); !s.Up {
		t.Errorf("it goes by what it knew before: %+v", s)
	}
}

// The end of a container is noticed even if the clock was set back while it ran.
func TestContainerStartedInTheFuture(t *testing.T) {
	e := alone(t)
	web := e.apply(t, web)
	future := e.turn.Now.Add(time.Hour).UnixMilli()
	e.recorder.append(web, "container", crdt.Register{Phase: crdt.PhaseDone, Executor: e.turn.Self.ID, Started: future})
	e.Handle(Lost{Key: api.Key(web.ref), ID: web.snap().ID, Step: "container", At: e.turn.Now, Code: api.StepFailed, Message: "it ended"})
	if r := web.snap().Results["container"]; r.Phase != lifecycle.PhaseFailed {
		t.Errorf("the container ended, and its step is %v", r.Phase)
	}
}

// The end of the startup scan wakes all pods at which something is due, even those that were moved
// away meanwhile: their new machine waits until they are undone here.
func TestSweepWakesPodsThatMovedAway(t *testing.T) {
	e := alone(t)
	web := e.apply(t, web)
	e.agenda.queue = nil
	web.marked = false
	e.barrier.hostScanned(HostScanned{})
	if !slices.Contains(e.agenda.queue, web) {
		t.Error("nobody undoes the pod here")
	}
}

// A pod is deleted and created again before its machine has evaluated the deletion.
func TestAReplacedPodKeepsNoReservation(t *testing.T) {
	e := alone(t)
	first := e.apply(t, web)
	e.reconciler.evaluate(first)
	e.runner.hold(first)
	id := first.snap().ID

	o, _ := e.replica.State().Object(first.ref)
	e.Record(crdt.Change{
		Object: first.ref, Incarnation: o.ID(), Parents: o.Heads(), Author: "user:alice", Ops: []crdt.Op{{Kind: crdt.OpDelete}},
	})
	second := e.apply(t, web)
	if _, held := e.held.byID[id]; !held || second.snap().ID == id {
		t.Fatal("the test has not replaced a pod with a reservation")
	}
	if e.reconciler.evaluate(second); len(e.held.byID) > 0 {
		t.Errorf("the machine holds %v", e.held.byID)
	}
}
