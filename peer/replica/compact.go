package replica

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// This file shrinks the log. A machine states which entries of its own log are compacted
// (compact_own.go), and the statements spread to all peers (compact_spread.go), which drop the
// content of these covered entries from disk. A covered entry is ignored (see crdt.Compacted). That
// makes no difference if the machine is honest, since it covers only superseded entries. To be
// sure, a peer that has already folded a covered entry keeps it in effect until it finds the entry
// superseded.

// compactPrefix begins the keys of compaction records, one for each segment of a log.
const compactPrefix = "compacted/"

const (
	// sweepEvery is the pause between steps of the sweep, and sweepBytes the amount that one reads.
	// One step handles covered entries with up to sweepGap others between them.
	sweepEvery = 50 * time.Millisecond
	sweepBytes = 256 << 10
	sweepGap   = 8
	// forcePause is the minimum age of a core before compaction may rebuild it. It limits the
	// rebuilds that a machine can cause by covering entries that are in effect.
	forcePause = 30 * time.Second
	// sweepAgain is the delay before entries that can't be ignored yet are checked again.
	sweepAgain = 5 * time.Second
	// checkpointPause is the minimum time between checkpoints that only compaction requires.
	checkpointPause = time.Hour
)

// compaction tracks the compacted entries of all logs.
type compaction struct {
	c          *Replica
	lifecycles Lifecycles
	segments   map[crdt.Segment]*compacted
	// busy holds the segments that the sweep must visit.
	busy map[crdt.Segment]bool
	// sums are the hashes of the entries that are ignored here.
	sums   crdt.Sums
	digest crdt.ID   // of sums; zero if outdated
	sweep  time.Time // when to continue it; zero if there is no work
	own    ownLogs
	// collected maps incarnations that were dropped here, since their creation is covered, to the
	// segment of the creation. This machine covers its own entries about them next.
	collected map[crdt.ID]crdt.Segment
	// held holds statements that presume more than this peer knows.
	held []crdt.Compacted
	// told is the number of covered entries that a peer was told about, by link and segment.
	told map[crdt.MachineID]map[crdt.Segment]uint64
	// unsaved means that more entries are ignored than at the last checkpoint, taken at saved.
	unsaved bool
	saved   time.Time
	begun   time.Time // when this core started
}

// compacted is the compaction state of one segment of a log.
type compacted struct {
	said    []crdt.Compacted // statements, without redundant ones
	covered crdt.Seqs        // entries that they cover
	// pending are covered entries that were folded before the statement arrived, and are not
	// ignored yet. waiting are those of them that the sweep could not settle.
	pending, waiting crdt.Seqs
	again            time.Time // when to check the waiting entries again
	// stubs are the covered entries without content on disk.
	stubs crdt.Seqs
	// stated hashes the covered entries, and effective those that are ignored.
	stated, effective crdt.ID
	// forced is set when another peer with the same log ignores the pending entries.
	forced bool
}

func newCompaction(c *Replica) *compaction {
	return &compaction{
		c: c, saved: c.turn.Now, begun: c.turn.Now, segments: map[crdt.Segment]*compacted{}, busy: map[crdt.Segment]bool{},
		collected: map[crdt.ID]crdt.Segment{}, told: map[crdt.MachineID]map[crdt.Segment]uint64{},
	}
}

// Covers reports whether this peer ignores an entry because it is covered.
func (r Reader) Covers(actor crdt.ActorID, seq uint64) bool {
	l := r.c.compaction.segments[crdt.SegmentOf(actor, seq)]
	return l != nil && l.covered.Has(seq) && !l.pending.Has(seq)
}

// Stated reports whether an entry is covered, even if this peer does not ignore it yet.
func (r Reader) Stated(actor crdt.ActorID, seq uint64) bool {
	l := r.c.compaction.segments[crdt.SegmentOf(actor, seq)]
	return l != nil && l.covered.Has(seq)
}

// learn adds a verified statement, and reports whether it covers anything new. The statement is
// durable with this turn.
func (k *compaction) learn(st crdt.Compacted) bool {
	s := st.Segment()
	l := k.segments[s]
	if l == nil {
		l = &compacted{}
	}
	fresh := st.Seqs.Minus(l.covered)
	if len(fresh) == 0 {
		return false
	}
	k.segments[s] = l
	l.said = append(slices.DeleteFunc(l.said, func(old crdt.Compacted) bool { return len(old.Seqs.Minus(st.Seqs)) == 0 }), st)
	l.covered = l.covered.Union(fresh)
	l.pending = l.pending.Union(fresh.Within(1, k.c.journal.log.Head(s.Actor).Seq))
	k.inEffect(s, l)
	k.save(s)
	k.look(s)
	return true
}

// inEffect updates the hashes after more entries of a segment were covered or ignored.
func (k *compaction) inEffect(s crdt.Segment, l *compacted) {
	k.sums.Remove(s.Actor, l.effective)
	l.stated, l.effective = hashSeqs(s, l.covered), hashSeqs(s, l.covered.Minus(l.pending))
	k.sums.Add(s.Actor, l.effective)
	k.digest, k.unsaved = crdt.ID{}, true
}

// save makes the state of a segment durable.
func (k *compaction) save(s crdt.Segment) {
	k.c.turn.Save(fmt.Sprintf("%s%x/%d", compactPrefix, s.Actor[:], s.N), k.segments[s].encode())
}

// stubs returns the number of entries without content on disk.
func (k *compaction) stubs() (n uint64) {
	for _, l := range k.segments { // the order has no effect
		n += l.stubs.Len()
	}
	return n
}

func (k *compaction) stir(at time.Time) { k.sweep = turn.Earliest(k.sweep, at) }

// look makes the sweep visit a segment.
func (k *compaction) look(s crdt.Segment) {
	k.busy[s] = true
	k.stir(k.c.turn.Now)
}

// arrived makes the sweep visit covered entries that have just arrived.
func (k *compaction) arrived(actor crdt.ActorID, from, to uint64) {
	for _, s := range (crdt.Range{Actor: actor, From: from, To: to}).Segments() {
		if l := k.segments[s]; l != nil && len(l.covered.Within(from, to)) > 0 {
			k.look(s)
		}
	}
}

// ignored returns the digest of the ignored entries. With the log they determine the state.
func (k *compaction) ignored() crdt.ID {
	if k.digest.IsZero() {
		k.digest = k.sums.Digest()
	}
	return k.digest
}

// within returns the digest of the ignored entries up to the given heads.
func (k *compaction) within(heads crdt.Heads) crdt.ID {
	var sums crdt.Sums
	for s, l := range k.segments { // the order has no effect
		sums.Add(s.Actor, hashSeqs(s, l.covered.Minus(l.pending).Within(1, heads[s.Actor].Seq)))
	}
	return sums.Digest()
}

func sortedSegments[V any](m map[crdt.Segment]V) []crdt.Segment {
	return slices.SortedFunc(maps.Keys(m), crdt.Segment.Compare)
}

// hashSeqs returns the hash of some entries of a segment; zero if there are none.
func hashSeqs(s crdt.Segment, seqs crdt.Seqs) (id crdt.ID) {
	if len(seqs) == 0 {
		return id
	}
	return sha256.Sum256(seqs.AppendTo(binary.BigEndian.AppendUint64(s.Actor[:], s.N)))
}

// encode returns the stored form of a segment: the statements, each after its length, and the
// stubs.
func (l *compacted) encode() []byte {
	said := make([][]byte, len(l.said))
	for i, st := range l.said {
		said[i] = st.Encode()
	}
	return l.stubs.AppendTo(wire.AppendList(nil, said))
}

func decodeCompacted(raw []byte) (*compacted, error) {
	l, r := &compacted{}, &wire.Reader{Rest: raw}
	for _, raw := range r.List() {
		st, err := crdt.DecodeCompacted(raw)
		if err != nil {
			return nil, err
		}
		l.said, l.covered = append(l.said, st), l.covered.Union(st.Seqs)
	}
	if r.Err != nil {
		return nil, r.Err
	}
	var err error
	l.stubs, err = crdt.DecodeSeqs(r.Rest)
	return l, err
}

// load reads the stored state. The log is folded later, so all covered entries are ignored.
func (k *compaction) load(local map[string][]byte) error {
	for _, key := range slices.Sorted(maps.Keys(local)) {
		if !strings.HasPrefix(key, compactPrefix) {
			if err := k.loadCollected(key, local[key]); err != nil {
				return err
			}
			continue
		}
		l, err := decodeCompacted(local[key])
		if err != nil {
			return fmt.Errorf("read %q: %w", key, err)
		}
		if len(l.said) == 0 {
			return fmt.Errorf("key %q is damaged", key)
		}
		s := l.said[0].Segment()
		k.segments[s] = l
		k.inEffect(s, l)
		k.look(s)
	}
	k.unsaved = false
	return nil
}

// periodic continues the sweep, and the pass over the machine's own logs.
func (k *compaction) periodic() {
	k.ownPass()
	if k.sweep.IsZero() || k.c.turn.Now.Before(k.sweep) {
		return
	}
	k.sweep = time.Time{}
	for _, s := range sortedSegments(k.busy) {
		l := k.segments[s]
		if !l.again.IsZero() && !k.c.turn.Now.Before(l.again) {
			l.waiting, l.again = nil, time.Time{}
		}
		if run, ok := l.next(k.c.journal.log.Head(s.Actor).Seq); ok {
			k.step(s, l, run)
			k.stir(k.c.turn.Now.Add(sweepEvery))
			return
		}
		if len(l.waiting) == 0 {
			delete(k.busy, s)
		} else {
			k.stir(l.again)
		}
	}
}

func (k *compaction) nextWake() time.Time { return turn.Earliest(k.sweep, k.own.next) }

// next returns the next entries for the sweep: covered ones up to the head that may still have
// content on disk.
func (l *compacted) next(head uint64) (run crdt.Span, ok bool) {
	for _, p := range l.covered.Within(1, head).Minus(l.stubs).Minus(l.waiting) {
		if ok && p.From > run.To+sweepGap {
			break
		}
		if !ok {
			run, ok = p, true
		}
		run.To = p.To
	}
	return run, ok
}

// swept is the result of one step. stubs have no content on disk now, settled are those of them
// that were pending, and waiting can't be ignored yet.
type swept struct{ stubs, settled, waiting crdt.Seqs }

// step drops the content of some covered entries from disk.
func (k *compaction) step(s crdt.Segment, l *compacted, run crdt.Span) {
	raws, _ := k.c.cfg.Stored(crdt.Range{Actor: s.Actor, From: run.From, To: run.To}, sweepBytes)
	m, found, last := merger{}, swept{}, uint64(0)
	for _, raw := range raws {
		b, e := crdt.DecodeBatch(raw)
		if e != nil || b.Actor != s.Actor || b.First <= last {
			break
		}
		altered := k.strip(l, &b, &found)
		m.add(b, altered)
		last = b.Last()
	}
	m.flush()
	k.c.turn.Out.Commit.Compacted = append(k.c.turn.Out.Commit.Compacted, m.out...)
	if last < run.From {
		last = run.To
	}
	l.stubs, l.waiting = l.stubs.Union(found.stubs), l.waiting.Union(found.waiting)
	// Unreadable entries have not been stored yet, or are gone.
	missed := l.covered.Within(run.From, last).Minus(l.stubs).Minus(l.waiting)
	found.waiting, l.waiting = found.waiting.Union(missed), l.waiting.Union(missed)
	if len(found.waiting) > 0 {
		l.again = k.c.turn.Now.Add(sweepAgain)
	}
	if len(found.settled) > 0 {
		l.pending = l.pending.Minus(found.settled)
		k.inEffect(s, l)
	}
	if len(found.stubs) > 0 {
		k.save(s)
	}
	k.force(l)
}

// strip replaces the covered entries of a batch by stubs, and reports whether any had content. It
// keeps pending entries that can't be ignored yet.
func (k *compaction) strip(l *compacted, b *crdt.Batch, found *swept) (altered bool) {
	var changes []wire.Change
	stripped := slices.Clone(b.Changes)
	for i, raw := range b.Changes {
		seq := b.First + uint64(i)
		switch {
		case !l.covered.Has(seq):
			continue
		case l.pending.Has(seq):
			if changes == nil {
				changes = wire.DecodeChanges(*b)
			}
			if !k.settles(changes[i]) {
				found.waiting.Push(seq)
				continue
			}
			found.settled.Push(seq)
		}
		found.stubs.Push(seq)
		if !crdt.IsStub(raw) {
			stripped[i], altered = crdt.StubOf(crdt.ChangeID(b.Actor, raw)), true
		}
	}
	b.Changes = stripped
	return altered
}

func (k *compaction) superseded(ch wire.Change) bool {
	ch.At.Machine = k.c.journal.machine(ch.At.Actor)
	return ch.Readable && k.c.journal.state.Superseded(ch.Change, ch.ID)
}

// force rebuilds the core without the pending entries if another peer with this log ignores them:
// then no entry that supersedes them will ever arrive.
func (k *compaction) force(l *compacted) {
	l.forced = l.forced && len(l.pending) > 0
	if l.forced && len(l.pending.Minus(l.waiting)) == 0 && k.c.turn.Now.Sub(k.begun) >= forcePause {
		k.c.turn.Out.Rebuild = true
	}
}

// checkpointDue reports whether a start would refuse the last checkpoint, because more entries are
// ignored since. It returns false until the sweep has finished and checkpointPause is over.
func (k *compaction) checkpointDue() bool {
	return k.unsaved && k.c.turn.Now.Sub(k.saved) >= checkpointPause && (k.sweep.IsZero() || k.sweep.Sub(k.c.turn.Now) > sweepEvery)
}
