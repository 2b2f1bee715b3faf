package peer

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// cluster drives a few cores by hand. Messages arrive at once, and actions end at once.
type cluster struct {
	t       testing.TB
	now     time.Time
	cores   []*node
	cut     map[[2]int]bool
	ballots uint64 // last counter of a test's own proposals
	// tamper alters the messages of a dishonest machine. Optional.
	tamper func(from *node, m wire.Message) wire.Message
	// postpone reports whether the test ends an action itself. Optional.
	postpone func(turn.Action) bool
	// retention applies to machines that are started from now on.
	retention replica.Retention
}

type node struct {
	i      int
	core   *Core
	host   *fakeHost
	batch  []crdt.Batch
	local  map[string][]byte
	high   crdt.HighWater
	key    ed25519.PrivateKey
	answer []Answer
	wake   time.Time
	// rebuilt is the number of times that the core asked to be rebuilt.
	rebuilt int
	reads   int // number of times that the core read the log
	unsound bool
	boots   uint64 // the core's BootID
	unswept bool   // the startup scan of the next start has not finished
	// witness is the own head in the kernel's memory. Tests clear it to simulate a reboot.
	witness crdt.HighWater
}

func testKey(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

// harnessBegins is when clusters begin. All machines have just booted then.
var harnessBegins = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func newCluster(t testing.TB, n int) *cluster {
	t.Helper()
	c := &cluster{t: t, now: harnessBegins, cut: map[[2]int]bool{}}
	root, first := testKey("root"), testKey("m1")
	random := bytes.NewReader(bytes.Repeat([]byte{7}, 4096))
	log, err := identity.Begin(identity.BeginConfig{Name: "test", MachineName: "m1", RootKey: root, MachineKey: first, Clock: identity.ClockAt(c.now)}, random)
	if err != nil {
		t.Fatal(err)
	}
	for i := 2; i <= n; i++ {
		name := fmt.Sprintf("m%d", i)
		rec, err := log.Sign(root, identity.ClockAt(c.now), identity.Admit{PublicKey: testKey(name).Public().(ed25519.PublicKey), Name: name})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := log.Add(rec.Bytes()); err != nil {
			t.Fatal(err)
		}
	}
	for i := 1; i <= n; i++ {
		nd := &node{i: i, key: testKey(fmt.Sprintf("m%d", i)), local: map[string][]byte{}, host: newFakeHost(fmt.Sprintf("m%d", i))}
		nd.host.disk.Live = func(key api.Key) host.Volume { return volumetest.Live(nd.core.Objects(key.Kind), key) }
		nd.host.disk.Reach = func(machine string) *volumetest.Disk {
			if to := c.named(machine); !c.cut[[2]int{i, to.i}] {
				return &to.host.disk
			}
			return nil
		}
		c.cores = append(c.cores, nd)
		for k, r := range log.Since(0) {
			nd.local[AuthKey(k)] = r
		}
		c.boot(nd, log.Since(0), log.Genesis())
	}
	c.connect()
	return c
}

func (c *cluster) boot(n *node, records [][]byte, g identity.Genesis) {
	c.t.Helper()
	trust, err := identity.OpenLog(g, records)
	if err != nil {
		c.t.Fatal(err)
	}
	kinds, err := registry.Kinds()
	if err != nil {
		c.t.Fatal(err)
	}
	pub := n.key.Public().(ed25519.PublicKey)
	n.core, err = New(Config{
		Self: turn.Machine{ID: identity.IDOf(pub), Name: fmt.Sprintf("m%d", n.i)}, Key: n.key,
		Trust: trust, Kinds: kinds, Seed: uint64(n.i)<<32 + uint64(len(n.batch)), BootID: n.boots,
		Config: replica.Config{PublicKey: pub, Sign: crdt.Ed25519Signer(n.key), HashAt: n.hashAt, Stored: n.stored, Retention: c.retention},
	}, Recovery{Recovery: replica.Recovery{
		Batches: func(yield func(crdt.Batch) error) (crdt.HighWater, error) {
			for _, b := range n.batch {
				if err := yield(b); err != nil {
					return n.high, err
				}
			}
			return n.high, nil
		},
		Local: n.local, Witness: n.witness,
	}, AuthRecords: len(records), Sound: func() bool { return !n.unsound }, Unscanned: n.unswept}, c.now)
	if err != nil {
		c.t.Fatal(err)
	}
}

// ownLog returns the actor whose log a core writes.
func ownLog(c *Core) (actor crdt.ActorID) {
	for actor = range c.replica.Cursor() {
	}
	return actor
}

func (c *cluster) connect() {
	for _, a := range c.cores {
		for _, b := range c.cores {
			up := a != b && !c.cut[[2]int{a.i, b.i}]
			a.core.Step(c.now, Membership{Machine: b.core.turn.Self.ID, Alive: up || a == b})
			a.core.Step(c.now, Connection{Machine: b.core.turn.Self.ID, Up: up})
		}
	}
}

// turn carries out one Ready of a node, and reports whether it had any effect.
func (c *cluster) turn(n *node) bool {
	r := n.core.Ready()
	n.core.Advance()
	n.wake = r.Wake
	n.batch = append(n.batch, r.Commit.Batches...)
	n.compact(r.Commit.Compacted)
	for _, w := range r.Commit.Local {
		if w.Value == nil {
			delete(n.local, w.Key)
		} else {
			n.local[w.Key] = w.Value
		}
	}
	if !r.Commit.HighWater.Actor.IsZero() {
		n.high, n.witness = r.Commit.HighWater, r.Commit.HighWater
	}
	n.answer = append(n.answer, r.Answers...)
	for _, e := range append(r.Relay, r.Send...) {
		c.deliver(n, e)
	}
	for _, s := range r.Serve {
		c.serve(n, s)
	}
	for _, a := range r.Start {
		if c.postpone != nil && c.postpone(a) {
			continue
		}
		done := engine.ActionDone{Action: a.ID}
		if a.Undo {
			done.Err = a.Step.Undo(context.Background(), n.host, a.Inputs)
		} else {
			done.Outputs, done.Err = a.Step.Do(context.Background(), n.host, a.Inputs)
		}
		n.core.Step(c.now, done)
	}
	if r.Rebuild {
		n.rebuilt++
		c.restart(n.i)
		return true
	}
	return !r.Commit.Empty() || len(r.Send)+len(r.Relay)+len(r.Start)+len(r.Answers)+len(r.Serve) > 0
}

// serve sends the batches of some ranges, about a megabyte in each message.
func (c *cluster) serve(n *node, s turn.Serve) {
	push, size := wire.Push{Fresh: s.Fresh}, 0
	want := map[crdt.ActorID]crdt.Range{}
	for _, rg := range s.Ranges {
		want[rg.Actor] = rg
	}
	for _, b := range n.batch {
		if rg, ok := want[b.Actor]; !ok || b.Last() < rg.From || b.First > rg.To {
			continue
		}
		push.Batches = append(push.Batches, b.Encode())
		if size += len(push.Batches[len(push.Batches)-1]); size > wire.MaxPart {
			c.deliver(n, wire.Envelope{To: s.To, Message: push})
			push.Batches, size = nil, 0
		}
	}
	push.Last = true
	c.deliver(n, wire.Envelope{To: s.To, Message: push})
}

func (c *cluster) deliver(from *node, e wire.Envelope) {
	for _, to := range c.cores {
		if to.core.turn.Self.ID != e.To || c.cut[[2]int{from.i, to.i}] {
			continue
		}
		if c.tamper != nil {
			e.Message = c.tamper(from, e.Message)
		}
		m, err := wire.Decode(wire.Encode(e.Message))
		if err != nil {
			c.t.Fatalf("decode %T: %v", e.Message, err)
		}
		to.core.Step(c.now, Received{From: from.core.turn.Self.ID, Message: m})
	}
}

// run advances virtual time and drives all cores.
func (c *cluster) run(d time.Duration) {
	c.t.Helper()
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(100 * time.Millisecond) {
		for i := 0; ; i++ {
			busy := false
			for _, n := range c.cores {
				n.core.Boot(c.now.Sub(harnessBegins) + time.Second)
				n.core.Step(c.now, Tick{})
				busy = c.turn(n) || busy
			}
			if !busy {
				break
			}
			if i > 1000 {
				c.t.Fatal("the cluster does not come to rest")
			}
		}
	}
}

func (c *cluster) write(i int, edits ...Edit) Answer {
	c.t.Helper()
	n := c.cores[i-1]
	n.answer = nil
	n.core.Step(c.now, Write{Request: 1, Author: "user:alice", Edits: edits})
	c.run(4 * time.Second)
	if len(n.answer) != 1 {
		c.t.Fatalf("%d answers, want one", len(n.answer))
	}
	return n.answer[0]
}

func (c *cluster) status(i int, name string) api.Fields {
	o := c.cores[i-1].core.engine.Known(crdt.Ref{Kind: "Pod", Namespace: "default", Name: name})
	if o == nil {
		return nil
	}
	return o.Status()
}

func pod(t testing.TB, name, spec string) Edit {
	t.Helper()
	specs, err := kinds.Catalog().ParseYAML("test", fmt.Appendf(nil, "kind: Pod\nname: %s\nspec:\n%s", name, spec))
	if err != nil {
		t.Fatal(err)
	}
	return Edit{Kind: EditApply, Key: specs[0].Key, Fields: specs[0].Fields}
}
