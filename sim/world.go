package sim

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/internal/queue"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// World is a cluster in virtual time. It is not safe for concurrent use.
type World struct {
	cfg     Config
	weather weather
	// faulty is true while faults happen, until the storm is over.
	faulty bool
	now    time.Duration
	queue  queue.Queue[event]
	random streams

	root     ed25519.PrivateKey
	genesis  identity.Genesis
	kinds    map[string]registry.Compiled
	owners   replica.Ownership
	verified sync.Map // results of verifyOnce
	machines []*machine
	byID     map[crdt.MachineID]*machine
	net      *network
	places   *places
	people   *people
	check    *checker
	ranks    *ranks
	pairs    *pairs // nil without [Config.Sync]
	trace    trace
	figures  Figures
	file     bytes.Buffer // buffer for writing checkpoints
	// hooks let tests plant bugs. In an honest world all are nil.
	hooks hooks
	// future is true once a change of the next level was written. level is that of a new machine's
	// program.
	future bool
	level  uint32
	// chores is the number of tasks that people still have after the storm.
	chores int
	// lostAt is since when some machine sees no quorum, or 0.
	lostAt time.Duration
	// broken holds the machines that stay broken while the others must come to rest.
	broken map[*machine]bool
	// outside holds the volumes that custom loops have created outside the cluster, by the object's
	// identity.
	outside map[string]bool
	// pushes counts how often the tag of the rolled deployment has moved.
	pushes int
	// violation ends the run.
	violation *Violation
}

// event is something that happens. If it belongs to a life of a machine's peer, it is ignored in later ones.
type event struct {
	do   func()
	of   *machine
	life int
}

// streams are the random sources, one for each concern.
type streams struct {
	net, gossip, disk, host, people, chaos, check, boot, damage, rest, kinds, compact, clocks, voters, numbers, removed, volumes random.Source

	hardship, leases random.Source
}

// hooks let a test plant a bug between the core and its world, so that the production code needs no
// switches for tests.
type hooks struct {
	// brokenImage exits soon after each start, from when it is set.
	brokenImage string
	// devices has the paths below /dev, by machine.
	devices map[string][]string
	// config alters the configuration of a core.
	config func(*machine, *peer.Config, *peer.Recovery)
	// node alters a machine's part in synchronous volumes.
	node func(*machine, *pair.Node)
	// commit alters what reaches the disk.
	commit func(*machine, crdt.Commit) crdt.Commit
	// early returns effects that then leave before the sync.
	early func(*machine, *peer.Ready) peer.Ready
	// send alters an outgoing message.
	send func(from *machine, e wire.Envelope) []wire.Envelope
	// verify replaces the verification of signatures.
	verify crdt.Verifier
	// unguarded disables guards, so that pods continue after their lease has ended.
	unguarded bool
	// unswept disables the scan of a machine when its peer starts.
	unswept bool
	// unsynced reports whether a sync is skipped but reported as done.
	unsynced func(*machine) bool
	// acting is called with the duration of each action.
	acting func(a turn.Action, took time.Duration)
	// obtain decides whether a machine gets an image, the values of a secret, or a share.
	obtain func(*machine, supply) error
	// neighbours reports whether two machines stay connected. Messages between others still arrive, as over a short connection.
	neighbours func(a, b *machine) bool
	// computing is called before a peer's own work, and its result afterwards.
	computing func(*machine) (done func())
	// weather makes the bug likely to show.
	weather func(*weather)
}

// newWorld creates a cluster. No peer runs yet.
func newWorld(cfg Config, h hooks) (*World, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	kinds, err := registry.Kinds()
	if err != nil {
		return nil, err
	}
	w := &World{cfg: cfg, kinds: kinds, owners: replica.Config{}.WithDefaults().Ownership, hooks: h, byID: map[crdt.MachineID]*machine{}, figures: newFigures()}
	w.random = streams{
		net: random.New(cfg.Seed, "net"), gossip: random.New(cfg.Seed, "gossip"), disk: random.New(cfg.Seed, "disk"),
		host: random.New(cfg.Seed, "host"), people: random.New(cfg.Seed, "people"), chaos: random.New(cfg.Seed, "chaos"),
		check: random.New(cfg.Seed, "check"), boot: random.New(cfg.Seed, "boot"), rest: random.New(cfg.Seed, "rest"),
		damage: random.New(cfg.Seed, "damage"), kinds: random.New(cfg.Seed, "kinds"),
		compact: random.New(cfg.Seed, "compact"), clocks: random.New(cfg.Seed, "clocks"),
		voters: random.New(cfg.Seed, "voters"), numbers: random.New(cfg.Seed, "numbers"),
		removed: random.New(cfg.Seed, "removed"), volumes: random.New(cfg.Seed, "volumes"),
		hardship: random.New(cfg.Seed, "hardship"), leases: random.New(cfg.Seed, "leases"),
	}
	w.weather = drawWeather(random.New(cfg.Seed, "weather"), cfg.Calm)
	if !cfg.Calm {
		w.weather.drawDamage(w.random.damage)
		w.weather.drawCompaction(w.random.compact)
		w.weather.usurp = sometimes(w.random.voters, 0.2, 5*time.Second, 30*time.Second)
		w.weather.drawClocks(w.random.clocks)
		w.weather.linger = w.random.removed.Chance(0.6)
		w.weather.exaggerate = sometimes(w.random.numbers, 0.2, time.Second, 10*time.Second)
		w.weather.drawHardship(w.random.hardship)
		w.weather.drawPlaces(random.New(cfg.Seed, "weather of places"))
	}
	if cfg.Sync {
		w.pairs = newPairs(w)
	}
	if !cfg.Calm {
		w.weather.drawLeases(random.New(cfg.Seed, "weather of leases"), 0.4)
	}
	w.ranks = newRanks(w)
	if h.weather != nil {
		h.weather(&w.weather)
	}
	w.trace = newTrace(cfg.Trace)
	w.places = newPlaces(w)
	w.net = newNetwork(w)
	w.people = newPeople(w)
	w.check = newChecker(w)
	if err := w.watchRolls(); err != nil {
		return nil, err
	}
	if w.weather.aliases {
		if err := w.crowdAliases(); err != nil {
			return nil, err
		}
	}
	if err := w.found(cfg.Peers); err != nil {
		return nil, fmt.Errorf("found the simulated cluster: %w", err)
	}
	return w, nil
}

// epoch is the start of virtual time.
var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// clockAt returns the time on a correct clock at a point of virtual time.
func (w *World) clockAt(at time.Duration) time.Time { return epoch.Add(at) }

// after schedules a function.
func (w *World) after(d time.Duration, do func()) { w.queue.Add(w.now+d, event{do: do}) }

// runFor lets virtual time pass. It stops early at a violation.
func (w *World) runFor(d time.Duration) {
	end := w.now + d
	for w.violation == nil {
		at, e, ok := w.queue.Next(end)
		if !ok {
			break
		}
		w.now = at
		w.figures.Events++
		if e.of == nil || e.of.life == e.life {
			e.do()
		}
	}
	if w.violation == nil {
		w.now = end
	}
}

// fail records the first violation.
func (w *World) fail(invariant int, format string, args ...any) {
	if w.violation == nil {
		w.violation = &Violation{Invariant: invariant, At: w.now, Message: fmt.Sprintf(format, args...), Replay: w.cfg.Command(), Trace: w.trace.last()}
		w.say("violation of invariant %d: %s", invariant, w.violation.Message)
	}
}

// every repeats a function at random intervals while the storm lasts.
func (w *World) every(mean time.Duration, s random.Source, do func()) {
	if mean <= 0 {
		return
	}
	w.after(s.About(mean), func() {
		if w.faulty {
			do()
			w.every(mean, s, do)
		}
	})
}

func machineName(i int) string { return fmt.Sprintf("m%d", i+1) }

// running returns the machines whose peer runs, without those that stay broken.
func (w *World) running() []*machine {
	var up []*machine
	for _, m := range w.machines {
		if m.core != nil && !m.gone && !w.broken[m] {
			up = append(up, m)
		}
	}
	return up
}

// members returns the machines that were not removed, without those that stay broken.
func (w *World) members() []*machine {
	var in []*machine
	for _, m := range w.machines {
		if !m.gone && !w.broken[m] {
			in = append(in, m)
		}
	}
	return in
}
