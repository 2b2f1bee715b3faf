package peer

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/peer/wire"
)

// Config configures a [Core], which does not change it.
type Config struct {
	// Self is this machine. Required.
	Self turn.Machine
	// Key signs this machine's own records in the authorisation log, such as a new voter set.
	// Without it other machines sign them.
	Key ed25519.PrivateKey
	// Trust is the authorisation log. Required.
	Trust *identity.Log
	// Kinds are the built-in kinds by name. Required.
	Kinds map[string]registry.Compiled
	// Seed seeds the only source of randomness. It must differ between starts.
	Seed uint64
	// BootID tells this computer from a clone with the same key, so that the two never share a lease. It must stay the same
	// while the machine's containers keep running. Optional.
	BootID uint64
	// Config configures the log and the state.
	replica.Config
}

func (c Config) validate() error {
	switch {
	case c.Self.ID.IsZero() || c.Self.Name == "":
		return errors.New("configure core: Self is required")
	case len(c.PublicKey) == 0 || c.Sign == nil:
		return errors.New("configure core: PublicKey and Sign are required")
	case c.Trust == nil || len(c.Kinds) == 0 || c.HashAt == nil || c.Stored == nil:
		return errors.New("configure core: Trust, Kinds, HashAt and Stored are required")
	}
	return nil
}

// Core is one peer's deterministic state machine. It is not safe for concurrent use: one goroutine
// drives it.
type Core struct {
	replica.Reader
	engine.Queries
	cfg     Config
	turn    *turn.Turn
	replica *replica.Replica
	engine  *engine.Engine
	writes  *writes
	voting  *voters.Voting
	silence *voters.Silence
	swaps   *voters.Swaps
	// contacts holds the times at which machines fell silent and came back.
	contacts contacts
	// authSaved is the number of authorisation records on disk.
	authSaved int
	answers   []Answer // of this turn
}

// AuthPrefix begins the keys of authorisation records.
const AuthPrefix = "auth/"

// AuthKey returns the key of the n-th authorisation record in the private key space, counted from
// 0. Records come after their parents.
func AuthKey(n int) string { return fmt.Sprintf("%s%08d", AuthPrefix, n) }

// Recovery is the content of the disk when a peer starts.
type Recovery struct {
	replica.Recovery
	// Sound reports, after Batches, whether the disk passed its start check. Nil means that it did.
	// A damaged disk may have lost promises of this machine.
	Sound func() bool
	// Unscanned means that the startup scan has not finished. The disk may be an older copy, so until
	// [engine.HostScanned] arrives the core neither reserves nor creates anything new for pods.
	Unscanned bool
	// Unfreezing has the IDs of the pods that a guard of an earlier release watches. It kills instead of freezing, so their leases
	// are never short.
	Unfreezing []string
	// AuthRecords is the number of records in Config.Trust that came from the disk.
	AuthRecords int
}

// New rebuilds a core from the disk. It has no side effects.
func New(cfg Config, rec Recovery, now time.Time) (*Core, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg.Config = cfg.WithDefaults()
	c := &Core{cfg: cfg, turn: turn.New(cfg.Self, turn.NewDirectory(cfg.Trust), cfg.Seed, now), authSaved: rec.AuthRecords}
	c.writes = &writes{c: c}
	c.voting = voters.New(voters.Config{
		Self: cfg.Self.ID, Name: cfg.Self.Name, Key: cfg.Key, Clock: &c.turn.Clock, Random: c.turn.Random, Trust: c.turn.Trust,
		BootID: cfg.BootID,
	}, port{c.turn, c.turn.Members})
	c.silence, c.swaps = voters.NewSilence(c.voting), voters.NewSwaps(c.voting)
	var err error
	if c.replica, err = replica.New(cfg.Config, c.turn); err != nil {
		return nil, err
	}
	c.Reader = c.replica.Reader
	engineConfig := engine.Config{Kinds: cfg.Kinds, Warm: cfg.Warm, Seed: cfg.Seed, Unscanned: rec.Unscanned, Unfreezing: rec.Unfreezing}
	c.engine = engine.New(engineConfig, c.turn, c.replica, c.voting, c.silence)
	c.Queries = c.engine.Queries()
	err = replica.Readable(func() error { return c.engine.Load(rec.Recovery) })
	if errors.As(err, new(*crdt.Unreadable)) {
		_ = c.Close() // it was only read
		rec.Checkpoint = nil
		return New(cfg, rec, now)
	}
	if err != nil {
		return nil, fmt.Errorf("rebuild from disk: %w", err)
	}
	if err := c.voting.Load(rec.Local, rec.Sound == nil || rec.Sound()); err != nil {
		return nil, fmt.Errorf("rebuild from disk: %w", err)
	}
	c.silence.CountVoters()
	return c, nil
}

// Boot sets the reading of the boot-time clock, before each Step. Without it no lease is taken.
func (c *Core) Boot(since time.Duration) { c.turn.SetBoot(since) }

// Step processes one event at the given time. Time never runs backwards: if now is earlier than
// before, the latest time applies.
func (c *Core) Step(now time.Time, e Event) {
	if now.After(c.turn.Now) {
		c.turn.Now = now
	}
	switch e := e.(type) {
	case Tick:
	case Received:
		c.receive(e.From, e.Message)
	case Membership:
		c.receiveMembership(e)
	case Connection:
		c.receiveConnection(e)
	case Write:
		if e.Look != nil && !e.Look(c) {
			c.answers = append(c.answers, Answer{Request: e.Request})
		} else if fault := c.writes.begin(e); fault != nil {
			c.answers = append(c.answers, Answer{Request: e.Request, Err: fault})
		}
	case Manage:
		c.manage(e)
	case Swap:
		e.begin(c)
	case Resign:
		c.voting.Resign(e.Lasts)
	case Demote:
		c.answers = append(c.answers, Answer{Request: e.Request, Err: asError(demote(c, e))})
	default:
		c.engine.Handle(e)
	}
}

func (c *Core) receive(from crdt.MachineID, m wire.Message) {
	c.turn.Members.Get(from, c.turn.Now).Heard = c.turn.Now
	switch m := m.(type) {
	case wire.AuthOffer:
		c.receiveAuthOffer(from, m)
	case wire.AuthRecords:
		c.addRecords(from, m)
	case wire.Ask:
		c.silence.ReceiveAsk(from, m)
	case wire.Vote:
		if c.silence.ReceiveVote(from, m) {
			c.engine.SilenceChanged(c.turn.Trust.NameOf(m.Machine))
		}
	default:
		c.replica.Receive(from, m, c.engine.Changed)
		c.voting.Receive(from, m)
	}
}

// Ready ends the turn. It evaluates what is due, signs the core's own changes as one batch, and
// returns all effects of the turn. The driver carries them out in the order of Ready's fields, and
// then calls Advance.
func (c *Core) Ready() Ready {
	c.voting.Settle()
	c.swaps.Settle()
	c.flushAuth()
	c.engine.Settle()
	c.replica.Finish()
	c.writes.settle()
	c.signAnswers()
	return Ready{Effects: c.turn.Out, Answers: c.answers, Wake: turn.Earliest(
		c.engine.NextWake(), c.replica.NextWake(), c.writes.nextWake(), c.voting.NextWake(), c.swaps.NextWake(),
	)}
}

// signAnswers adds this peer's view to the answers.
func (c *Core) signAnswers() {
	if len(c.answers) == 0 {
		return
	}
	v := c.View()
	for i := range c.answers {
		c.answers[i].View = v
	}
}

// Advance confirms that the last Ready was carried out.
func (c *Core) Advance() {
	c.turn.Out, c.answers = turn.Effects{}, nil
	c.replica.State().Park()
}

// CheckpointDue reports whether a new checkpoint is worth its cost.
func (c *Core) CheckpointDue() bool { return c.replica.CheckpointDue(c.engine.Len()) }

// Checkpoint captures the state, which can then be written while the core continues. Call it
// between turns, when all folded entries are durable.
func (c *Core) Checkpoint() *crdt.Checkpoint { return c.replica.Checkpoint(c.engine.Notes()) }

// Teach gives a verifier the keys of all known actors.
func (c *Core) Teach(v *Verifier) {
	for actor := range c.Heads() { // the order has no effect
		if birth, ok := c.Birth(actor); ok {
			v.Learn(crdt.Batch{Actor: actor, Birth: &birth})
		}
	}
}

// receiveAuthOffer sends the authorisation records that the other log lacks.
func (c *Core) receiveAuthOffer(from crdt.MachineID, m wire.AuthOffer) {
	if missing := c.turn.Trust.Missing(m.Known, wire.MaxRecords); len(missing) > 0 {
		c.turn.Send(from, wire.AuthRecords{Records: missing})
	}
	if m.Reply {
		c.turn.Send(from, wire.AuthOffer{Known: c.turn.Trust.Offer()})
	}
}

// addRecords adds authorisation records from another machine.
func (c *Core) addRecords(from crdt.MachineID, m wire.AuthRecords) {
	trust := c.turn.Trust
	var records []identity.Record
	for _, raw := range m.Records {
		rec, err := identity.ParseRecord(raw)
		if err == nil && (m.Verified || trust.Has(rec.ID()) || trust.Known.CheckRecord(rec) == nil) {
			records = append(records, rec)
		}
	}
	if trust.Untrusted(from) {
		records = identity.FromMember(trust.Log, c.turn.Self.ID, records)
	}

	for _, rec := range records {
		_, _ = trust.AddVerified(rec) // a record that this log refuses has no effect
	}
	c.relearn()
}

// relearn applies new authorisation records before anything else is judged by them. It judges
// folded entries again. If that is not enough, the core must be rebuilt.
func (c *Core) relearn() {
	before := c.turn.Trust.Known
	if before == c.turn.Trust.Snapshot() {
		return
	}
	c.turn.Trust.Refresh()
	c.turn.Out.Rebuild = c.turn.Out.Rebuild || !c.replica.Rejudge(before, c.engine.Changed)
}

// manage lets the caller add authorisation records in this machine's name. They are durable before
// the answer leaves.
func (c *Core) manage(m Manage) {
	c.replica.Flush() // a removal closes the links
	err := m.Do(c.turn.Trust.Log, c.turn.Now)
	c.relearn()
	c.answers = append(c.answers, Answer{Request: m.Request, Err: asError(err)})
}

// flushAuth makes new authorisation records durable, forwards them, and retries what waited for
// them.
func (c *Core) flushAuth() {
	fresh := c.turn.Trust.Since(c.authSaved)
	if len(fresh) == 0 {
		return
	}
	for i, r := range fresh {
		c.turn.Save(AuthKey(c.authSaved+i), r)
	}
	c.authSaved += len(fresh)
	c.relearn()
	for _, id := range c.turn.Members.Connected() {
		c.turn.Send(id, wire.AuthRecords{Records: fresh})
	}
	for _, ref := range c.replica.Retry() {
		c.engine.Changed(ref)
	}
	if c.turn.Trust.Others {
		c.turn.Trust.Others = false
		c.engine.ClusterChanged()
	}
	c.voting.Follow()
}
