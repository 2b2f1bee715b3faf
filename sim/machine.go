package sim

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/sim/disk"
)

// machine is a computer: a disk, a clock, a host with containers, and a peer that may or may not
// run.
type machine struct {
	w     *World
	index int
	name  string // as admitted
	id    crdt.MachineID
	key   ed25519.PrivateKey
	disk  *disk.Disk
	host  *simHost
	begin func() // turn, as a value that can be scheduled
	// witness is the machine's own head as its kernel remembers it, until the machine is switched
	// off.
	witness crdt.HighWater
	// begins is true if the current life may begin a new log, because the disk does not end where
	// the witness says.
	begins bool
	// unsound is true if the disk is an older copy or damaged. The next start detects that.
	unsound bool
	// gone is true if the machine has left the cluster. It is switched off, unless it lingers.
	gone, lingers bool
	// removed is true if a person removed the machine, and the removal was acknowledged. cuts holds
	// the ends of its logs in each such record, and distrusted whether they are for people as well.
	removed, distrusted bool
	cuts                []crdt.Heads
	// powered is false while the whole machine is off, not only its peer.
	powered bool
	// powerCuts counts the boots that have ended.
	powerCuts uint64
	// diskDead is true from the death of the disk until a person has repaired the machine.
	diskDead bool
	// paused is the time until which the peer is stopped, and held what it does next.
	paused time.Duration
	held   func()
	// exaggerates is the time until which the machine sends extreme numbers.
	exaggerates time.Duration
	// level is the highest level that the machine's program folds.
	level uint32
	// isOld means that it runs the old release; see releases.go.
	isOld     bool
	bootClock bootClock
	// skew is how far the clock is ahead of virtual time.
	skew time.Duration
	// off is the error of the date with which the machine booted, in addition to skew.
	off time.Duration

	// The following fields belong to one life of the peer.

	// life changes with each start and end. Events that were scheduled in an earlier life are
	// ignored.
	life     int
	core     *peer.Core // nil while the peer does not run
	verifier *peer.Verifier
	inbox    []peer.Event
	turning  bool // a turn is scheduled or waits for its sync
	// ready is the result of the current turn, until its effects have left.
	ready   peer.Ready
	wake    int // number of scheduled wake-ups; only the last one is valid
	actions map[uint64]*action
	// spins is the number of consecutive turns after which the core wanted another one at once.
	spins int
}

// addMachine adds the machine with a number.
func (w *World) addMachine(i int, records [][]byte) *machine {
	w.machines = append(w.machines, nil)
	w.net.grow()
	return w.installMachine(len(w.machines)-1, i, records)
}

// installMachine puts the machine with the given number into an unused slot of the world.
func (w *World) installMachine(place, i int, records [][]byte) *machine {
	key := newKey(w.cfg.Seed, machineName(i))
	m := &machine{w: w, index: place, name: machineName(i), id: identity.IDOf(publicOf(key)), key: key, disk: disk.New(), powered: true, level: max(w.level, replica.Level())}
	m.begin = m.turn
	m.isOld = w.random.leases.Chance(w.weather.leases.old)
	m.resetBoot()
	m.host = newHost(m)
	if w.cfg.Sync {
		m.host.sync = newSyncStore(m)
	}
	if w.weather.skew > 0 {
		m.skew = w.random.chaos.Between(-w.weather.skew, w.weather.skew)
	}
	w.machines[place], w.byID[m.id] = m, m
	if err := m.install(records); err != nil {
		w.fail(10, "%s can't be installed: %v", m.name, err)
	}
	return m
}

// install writes the authorisation log and further writes to an empty disk.
func (m *machine) install(records [][]byte, further ...crdt.LocalWrite) error {
	c := crdt.Commit{Local: further}
	for i, r := range records {
		c.Local = append(c.Local, crdt.LocalWrite{Key: peer.AuthKey(i), Value: r})
	}
	return m.disk.Commit(c)
}

// clock returns the time on the machine's clock.
func (m *machine) clock() time.Time { return m.w.clockAt(m.w.now + m.skew + m.off) }

// start starts the peer from its disk.
func (m *machine) start() {
	if m.core != nil || m.diskDead || (m.gone && !m.lingers) {
		return
	}
	if !m.powered {
		m.resetBoot()
	}
	m.powered = true
	m.host.shutdown, m.host.heardDown = host.Shutdown{}, false
	m.life++
	m.inbox, m.turning, m.actions, m.spins = nil, false, map[uint64]*action{}, 0
	if err := m.open(); err != nil {
		m.w.fail(2, "%s does not start from its disk: %v", m.name, err)
		return
	}
	m.w.check.started(m)
	m.w.net.changed()
	m.w.net.introduce(m)
	m.schedule()
	if m.isOld {
		m.post(engine.Restarting{}) // its leases are never short
	}
	if m.host.sync != nil {
		m.host.sync.start()
	}
	if !m.w.hooks.unswept {
		m.later(m.w.random.damage.Between(time.Millisecond, 300*time.Millisecond), m.sweep)
	}
}

// sweep scans the machine, as the daemon does at its start. It removes everything that no record
// mentions, and reports to the core which resources the remaining pods were given.
func (m *machine) sweep() {
	h, runs := m.host, map[string]lifecycle.Reservation{}
	for _, id := range sortedIDs(h.pods) {
		if m.core.Holds(id, "container") {
			cpu, memory := h.pods[id].given()
			runs[id] = lifecycle.Reservation{CPU: cpu, Memory: memory}
			continue
		}
		m.w.say("%s: nothing tells of %s, which runs; it is stopped", m.name, h.pods[id].name)
		m.w.sometimes("containers that a restored disk forgot are stopped")
		delete(h.pods, id)
	}
	for _, id := range sortedIDs(h.nets) {
		if !m.core.Holds(id, "network") {
			delete(h.nets, id)
		}
	}
	h.volumes.Sweep(func(id string) bool { return m.core.Holds(id, "container") })
	m.post(engine.HostScanned{Runs: runs})
}

func (m *machine) open() error {
	log, err := m.readLog()
	if err != nil {
		return err
	}
	log.Verify = m.w.verifyOnce
	self, ok := log.Snapshot().ByID(m.id)
	if !ok {
		return errNotMember
	}
	m.verifier = peer.NewVerifier(m.w.verify())
	m.verifier.Update(log.Snapshot())
	cfg := peer.Config{
		Self: turn.Machine{ID: m.id, Name: self.Name}, Key: m.key, Trust: log, Kinds: m.w.kinds, Seed: m.w.random.boot.Uint64(),
		Config: replica.Config{
			PublicKey: publicOf(m.key), Sign: m.signer(), HashAt: m.disk.Hash, Level: m.level, Stored: m.disk.Stored, Retention: m.w.weather.retention,
			Ownership: m.w.owners,
		},
	}
	if m.w.weather.bootIDs {
		cfg.BootID = m.powerCuts + 1
	}
	sound := !m.unsound
	rec := peer.Recovery{
		Recovery:    replica.Recovery{Local: m.disk.Local(), Batches: m.disk.Batches, Checkpoint: m.disk.Checkpoint, Since: m.disk.Since, Witness: m.witness},
		AuthRecords: log.Len(), Sound: func() bool { return sound }, Unscanned: !m.w.hooks.unswept, Unfreezing: m.host.unfreezing(),
	}
	if m.w.hooks.config != nil {
		m.w.hooks.config(m, &cfg, &rec)
	}
	if m.core, err = peer.New(cfg, rec, m.clock()); err != nil {
		return err
	}
	m.core.Teach(m.verifier)
	own := m.disk.HighWater()
	m.begins = own.Actor.IsZero() || own != m.witness || m.disk.Last(own.Actor) < own.Head.Seq || m.core.Heads()[own.Actor] != own.Head
	switch saved, _ := m.disk.Checkpoint(); {
	case m.core.Resumed():
		m.w.sometimes("a peer starts from a checkpoint")
	case saved != nil:
		m.w.sometimes("a checkpoint is refused at the start")
	}
	return nil
}

// save writes a checkpoint to the disk, and sometimes damages it there. It returns the file that the core reads.
func (m *machine) save() crdt.File {
	file := &m.w.file
	file.Reset()
	c := m.core.Checkpoint()
	if err := c.Write(file); err != nil {
		m.w.fail(2, "%s can't write a checkpoint: %v", m.name, err)
	}
	written := bytes.Clone(file.Bytes())
	m.disk.SaveCheckpoint(written)
	saved, err := m.disk.Checkpoint()
	if err == nil {
		err = m.core.Settle(c, saved)
	}
	if err != nil {
		m.w.fail(2, "%s can't continue with a checkpoint: %v", m.name, err)
	}
	if r := m.w.random.rest; r.Chance(0.1) {
		m.disk.SaveCheckpoint(written[:r.IntN(len(written))])
	} else if r.Chance(0.1) {
		damaged := bytes.Clone(written) // the open file does not change
		damaged[r.IntN(len(damaged))] ^= 1
		m.disk.SaveCheckpoint(damaged)
	}
	return saved
}

func (m *machine) readLog() (*identity.Log, error) {
	var records [][]byte
	local := m.disk.Local()
	for _, key := range slices.Sorted(maps.Keys(local)) {
		if strings.HasPrefix(key, peer.AuthPrefix) {
			records = append(records, local[key])
		}
	}
	return identity.LoadLog(m.w.genesis, records)
}

func (m *machine) signer() crdt.Signer {
	if m.w.weather.realKeys {
		return crdt.Ed25519Signer(m.key)
	}
	return cheapSigner(publicOf(m.key))
}

func (w *World) verify() crdt.Verifier {
	switch {
	case w.hooks.verify != nil:
		return w.hooks.verify
	case w.weather.realKeys:
		return w.verifyOnce
	}
	return cheapVerifier
}

// kill ends the peer's program. Its containers continue. Data that was handed to the kernel often
// reaches the disk all the same.
func (m *machine) kill() {
	if m.core == nil {
		return
	}
	m.end(m.w.random.disk.Chance(0.5))
}

// cutPower ends everything on the machine.
func (m *machine) cutPower() {
	m.end(m.w.random.disk.Chance(0.2))
	m.host.powerOff()
	m.powerCuts++
	m.powered, m.witness = false, crdt.HighWater{}
}

func (m *machine) end(survives bool) {
	if m.host.sync != nil {
		m.host.sync.disk.killAll()
	}
	for _, id := range slices.Sorted(maps.Keys(m.actions)) {
		m.actions[id].cutOff()
	}
	if m.disk.Pending() != nil {
		m.w.sometimes(fmt.Sprintf("crash during a sync, written=%v", survives))
	}
	pending := m.disk.Pending()
	survives = survives && pending != nil
	if err := m.disk.Crash(survives); err != nil {
		m.w.fail(2, "%s: the disk does not come back: %v", m.name, err)
	}
	if survives {
		m.w.check.survived(m, *pending)
	}
	m.life++
	m.core, m.actions, m.inbox, m.paused, m.held = nil, nil, nil, 0, nil
	m.host.leases = map[string]host.Lease{}
	m.w.people.hungUp(m)
	m.w.net.changed()
}

// later schedules a function in the current life of the peer.
func (m *machine) later(d time.Duration, do func()) {
	m.w.queue.Add(m.w.now+d, event{do: do, of: m, life: m.life})
}

// computing marks the peer's own work, as opposed to that of the simulation.
func (m *machine) computing() (done func()) {
	if m.w.hooks.computing == nil {
		return func() {}
	}
	return m.w.hooks.computing(m)
}
