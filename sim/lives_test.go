package sim

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/sim/specs"

	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/disk"
)

// The tests in this file let clusters live long, and check how much remains of each edit, each start
// and each machine that left. The environment variables EDITS, STARTS and MACHINES set their numbers.

// sizes are what grows at a machine, or must not.
type sizes struct {
	disk    int // bytes of the logs and the private keys on its disk
	logs    int
	memory  int // bytes that its core holds
	message int // bytes of the largest message that any machine has sent since the last measurement
	records int // bytes of the largest one with records of the authorisation log
}

func (s sizes) String() string {
	return fmt.Sprintf("disk %d kB, logs %d, memory %d kB, largest message %d B, records %d B", s.disk>>10, s.logs, s.memory>>10, s.message, s.records)
}

// most returns the greatest permitted sizes after n events that may each leave something.
func (each sizes) most(n int) sizes {
	return sizes{
		disk: 1<<20 + n*each.disk, logs: 4 + n*each.logs, memory: 8<<20 + n*each.memory,
		message: wire.MaxFrame / 2, records: 64 << 10,
	}
}

func (s sizes) exceed(most sizes) bool {
	return s.disk > most.disk || s.logs > most.logs || s.memory > most.memory || s.message > most.message || s.records > most.records
}

// life is a cluster in calm weather.
type life struct {
	*World
	t *testing.T
	// sent has the sizes of messages since the last measurement.
	sent sizes
}

func newLife(t *testing.T) *life {
	l := &life{t: t}
	w, err := newWorld(Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true}, hooks{
		send:    l.weigh,
		config:  func(_ *machine, cfg *peer.Config, _ *peer.Recovery) { cfg.Warm = 8 }, // else caches hide what remains
		weather: func(w *weather) { w.retention = replica.Retention{Budget: 64 << 10, Keep: time.Minute} },
	})
	if err != nil {
		t.Fatal(err)
	}
	l.World = w
	for _, m := range w.machines {
		m.start()
	}
	w.runFor(warmUp)
	return l
}

func (l *life) weigh(_ *machine, e wire.Envelope) []wire.Envelope {
	size := len(wire.Encode(e.Message))
	l.sent.message = max(l.sent.message, size)
	if _, is := e.Message.(wire.AuthRecords); is {
		l.sent.records = max(l.sent.records, size)
	}
	return []wire.Envelope{e}
}

// live repeats an event, and checks ten times what has remained of each.
func (l *life) live(times int, each sizes, event func(i int)) {
	for i := 1; i <= times; i++ {
		if event(i); i%max(times/10, 1) == 0 {
			l.runFor(time.Minute)
			s := l.measure(l.machines[0])
			l.t.Logf("%d: %v", i, s)
			if most := each.most(i); s.exceed(most) {
				l.t.Errorf("after %d events: %v; want at most %v", i, s, most)
			}
		}
		if l.violation != nil {
			l.t.Fatal(l.violation)
		}
	}
	if l.check.settle(); l.violation != nil {
		l.t.Fatal(l.violation)
	}
}

// measure returns the sizes at a machine.
func (l *life) measure(m *machine) sizes {
	s := l.sent
	l.sent = sizes{}
	s.disk, s.logs = m.disk.Size(), len(m.core.Heads())
	s.memory = l.coreMemory(m)
	return s
}

// coreMemory returns the bytes that a core holds. It restarts the peer, to see how much that frees.
func (w *World) coreMemory(m *machine) int {
	defer runtime.KeepAlive(m.save()) // a file is not memory, even if only the core has it open
	for at := range w.check.looked {  // these snapshots can share the core's memory
		if at.m == m {
			delete(w.check.looked, at)
		}
	}
	with := heap()
	m.kill()
	m.ready, m.verifier = peer.Ready{}, nil
	defer m.start()
	return with - heap()
}

// heap returns the memory in use.
func heap() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// TestManyEdits shows that 300 bytes on disk remain of each edit, since the history is kept, and nothing in
// memory. Results of steps are compacted.
func TestManyEdits(t *testing.T) {
	l := newLife(t)
	l.live(int(number(t, "EDITS", sampled(1000))), sizes{disk: 300}, func(i int) {
		e := peer.Edit{Kind: peer.EditApply, Key: api.Key{Kind: "Config", Namespace: "default", Name: fmt.Sprintf("c%d", i%100)}}
		e.Fields = api.Fields{"spec.values.COUNT": api.Str(fmt.Sprint(i))}
		if i%10 == 0 {
			e = aPod(i/10%3, specs.ImageGood)
			e.Fields["spec.containers.app.args"] = api.List(fmt.Sprint(i))
		}
		l.people.write(l.machines[i%3], "edit", e)
		l.runFor(200 * time.Millisecond)
	})
}

// TestManyStarts shows that a machine begins one log for each boot, not for each start of its peer.
func TestManyStarts(t *testing.T) {
	l := newLife(t)
	const perBoot = 10
	l.live(int(number(t, "STARTS", 200))/perBoot, sizes{disk: 1000, logs: 1, memory: 2000}, func(i int) {
		m := l.machines[1+i%2]
		for range perBoot {
			l.people.write(m, "apply", aPod(i%3, specs.ImageGood))
			l.runFor(200 * time.Millisecond)
			m.kill()
			m.start()
		}
		m.cutPower()
		l.runFor(time.Second)
		m.start()
	})
}

// TestManyMachines lets machines join and leave. Each newcomer reads all logs, so at most NEWCOMERS of
// them run a peer, one after the other. The others are guests.
func TestManyMachines(t *testing.T) {
	l := newLife(t)
	const place = 3
	machines := int(number(t, "MACHINES", sampled(20)))
	rounds := min(machines, int(number(t, "NEWCOMERS", 10)))
	group := machines / rounds
	join := func(number int, install func(records [][]byte) *machine) {
		by := l.machines[0]
		l.manage(by, func(log *identity.Log, now time.Time) error { return l.admit(log, number, now) }, func() {
			install(by.core.AuthLog().Since(0)).start()
		})
		l.runFor(5 * time.Second)
	}
	join(place, func(records [][]byte) *machine { return l.addMachine(place, records) })
	l.live(rounds, sizes{disk: 5000 + 1000*group, logs: group, memory: 6000 + 6000*group}, func(i int) {
		l.guests(machines+place+i*group, group-1)
		m := l.machines[place]
		l.removeAt(l.machines[0], m, func() { m.gone, m.removed = true, true })
		l.runFor(5 * time.Second)
		m.cutPower()
		m.ready, m.verifier, m.disk = peer.Ready{}, nil, disk.New()
		l.net.clear(place)
		join(place+i, func(records [][]byte) *machine { return l.installMachine(place, place+i, records) })
	})
}

// guests admits n machines, which each begin a log with their own object, and removes them again.
func (l *life) guests(first, n int) {
	by := l.machines[0]
	all := func(do func(log *identity.Log, i int, now time.Time) error) {
		l.manage(by, func(log *identity.Log, now time.Time) error {
			for i := first; i < first+n; i++ {
				if err := do(log, i, now); err != nil {
					l.t.Fatal(err)
				}
			}
			return nil
		}, func() {})
		l.runFor(time.Second)
	}
	all(l.admit)
	removals := map[int]identity.Remove{}
	for i := first; i < first+n; i++ {
		birth := crdt.Birth{PublicKey: publicOf(newKey(l.cfg.Seed, machineName(i)))}
		id := identity.IDOf(birth.PublicKey)
		ch := crdt.Change{
			Object: crdt.Ref(machineKey(machineName(i))), Author: api.LoopAuthor + machinekind.LoopInventory, Auth: by.core.AuthLog().Seen(id),
			HLC: identity.ClockAt(by.clock()), Level: replica.Level(), Ops: []crdt.Op{{Kind: crdt.OpCreate}},
		}
		b := crdt.SignBatch(crdt.Batch{Actor: birth.ActorID(), First: 1, Birth: &birth, Changes: [][]byte{ch.Encode()}}, cheapSigner(birth.PublicKey))
		by.receive(id, wire.Push{Batches: [][]byte{b.Encode()}, Fresh: true})
		removals[i] = identity.Remove{Machine: id, Cut: crdt.Heads{b.Actor: b.Head()}}
	}
	l.runFor(time.Second)
	all(func(log *identity.Log, i int, now time.Time) error {
		rec, err := log.Sign(by.key, identity.ClockAt(now), removals[i])
		if err == nil {
			_, err = log.AddVerified(rec)
		}
		return err
	})
}
