package disk

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"

	"starling.dev/starling/crdt"
)

// errFull is the error of a full disk.
var errFull = errors.New("no space left on the device")

// Disk is a simulated disk. A commit is first written and then synced. After a crash, a commit that
// was written but not synced may be whole, missing or torn. The disk's checksums detect torn
// commits, so a commit is there completely or not at all.
type Disk struct {
	// Full is true while all writes fail.
	Full bool

	durable content
	// history holds the latest events that made the content, for restoring an older copy. base is
	// the content before them.
	history []happened
	base    content
	pending *crdt.Commit
	// checkpoint is the last saved checkpoint. It may not match the log.
	checkpoint []byte
}

// happened is a commit, or the loss of an actor's log from one of its batches on.
type happened struct {
	batches, compacted []encoded
	local              []crdt.LocalWrite
	high               crdt.HighWater
	rotten             *rotten
}

type rotten struct {
	actor crdt.ActorID
	batch int
}

// content is the readable content of a disk.
type content struct {
	logs  map[crdt.ActorID]*actorLog
	local map[string][]byte
	high  crdt.HighWater
}

// actorLog is one actor's log: its batches in order, in their signed encoding.
type actorLog struct {
	batches []storedBatch
	hashes  []crdt.ID // of entry i+1
}

type storedBatch struct {
	first, last uint64
	raw         []byte
}

// New returns an empty disk.
func New() *Disk { return &Disk{durable: emptyContent(), base: emptyContent()} }

// maxHistory is how many commits can be undone.
const maxHistory = 64

// remember adds an event to the history, and moves the oldest one into base.
func (d *Disk) remember(h happened) error {
	d.history = append(d.history, h)
	if len(d.history) <= maxHistory {
		return nil
	}
	h = d.history[0]
	d.history = d.history[1:]
	return d.base.happen(h)
}

// copy returns an independent copy.
func (c *content) copy() content {
	logs := make(map[crdt.ActorID]*actorLog, len(c.logs))
	for actor, l := range c.logs {
		logs[actor] = &actorLog{slices.Clone(l.batches), slices.Clone(l.hashes)}
	}
	return content{logs, maps.Clone(c.local), c.high}
}

func emptyContent() content {
	return content{logs: map[crdt.ActorID]*actorLog{}, local: map[string][]byte{}}
}

// Write writes a commit to the disk, without making it durable. The caller must not change it until then.
func (d *Disk) Write(c crdt.Commit) error {
	if d.Full {
		return fmt.Errorf("write: %w", errFull)
	}
	d.pending = &c
	return nil
}

// Sync makes the written commit durable.
func (d *Disk) Sync() error {
	if d.Full {
		return fmt.Errorf("sync: %w", errFull)
	}
	return d.flush()
}

func (d *Disk) flush() error {
	if d.pending == nil {
		return nil
	}
	done := happened{batches: encode(d.pending.Batches), compacted: encode(d.pending.Compacted), high: d.pending.HighWater}
	for _, w := range d.pending.Local {
		done.local = append(done.local, crdt.LocalWrite{Key: w.Key, Value: bytes.Clone(w.Value)})
	}
	if err := d.durable.happen(done); err != nil {
		return err
	}
	d.pending = nil
	return d.remember(done)
}

// Pending returns the commit that is written but not synced, or nil.
func (d *Disk) Pending() *crdt.Commit { return d.pending }

// Commit writes and syncs a commit.
func (d *Disk) Commit(c crdt.Commit) error {
	if err := d.Write(c); err != nil {
		return err
	}
	return d.Sync()
}

// Crash stops the machine. survives says whether a commit that was not synced reached the platter
// completely. A torn one is detected and dropped.
func (d *Disk) Crash(survives bool) error {
	if survives {
		return d.flush()
	}
	d.pending = nil
	return nil
}

// Wipe replaces the disk with an empty one.
func (d *Disk) Wipe() { *d = *New() }

// Restore returns the disk to its state before the last n commits. The oldest commit in the
// history stays. On a new disk it is the installation, which every copy contains.
func (d *Disk) Restore(n int) error {
	kept := d.history[:max(len(d.history)-n, min(len(d.history), 1))]
	// The checkpoint may be newer than the log. The peer must detect that.
	*d = Disk{durable: d.base.copy(), base: d.base, history: slices.Clone(kept), checkpoint: d.checkpoint}
	for _, h := range kept {
		if err := d.durable.happen(h); err != nil {
			return err
		}
	}
	return nil
}

// Length returns the number of batches in an actor's log.
func (d *Disk) Length(actor crdt.ActorID) int { return len(d.durable.logs[actor].batches) }

// Rot loses the log of an actor from one of its batches on. If a checksum shows damage, neither
// that batch nor the following ones can be read.
func (d *Disk) Rot(actor crdt.ActorID, batch int) {
	r := rotten{actor, batch}
	d.durable.rot(r)
	_ = d.remember(happened{rotten: &r}) // events that move into base were applied before
}

func (c *content) rot(r rotten) {
	l := c.logs[r.actor]
	l.batches = l.batches[:r.batch]
	last := uint64(0)
	for _, b := range l.batches {
		last = max(last, b.last)
	}
	l.hashes = l.hashes[:last]
}

// Actors returns the actors whose entries are on the disk.
func (d *Disk) Actors() []crdt.ActorID {
	return slices.SortedFunc(maps.Keys(d.durable.logs), crdt.ActorID.Compare)
}

// encoded is a batch on its way to the disk.
type encoded struct {
	storedBatch
	actor  crdt.ActorID
	hashes []crdt.ID
	sig    []byte
}

func encode(batches []crdt.Batch) (list []encoded) {
	for _, b := range batches {
		list = append(list, encoded{storedBatch{b.First, b.Last(), b.Encode()}, b.Actor, b.Hashes(), b.Sig})
	}
	return list
}

// happen applies an event.
func (c *content) happen(h happened) error {
	if h.rotten != nil {
		c.rot(*h.rotten)
	}
	for _, b := range h.batches {
		if err := c.log(b.actor).add(b); err != nil {
			return err
		}
	}
	for _, b := range h.compacted {
		if l := c.logs[b.actor]; l != nil {
			l.compact(b)
		}
	}
	for _, w := range h.local {
		if w.Value == nil {
			delete(c.local, w.Key)
		} else {
			c.local[w.Key] = w.Value
		}
	}
	if !h.high.Actor.IsZero() {
		c.high = h.high
	}
	return nil
}

func (c *content) log(actor crdt.ActorID) *actorLog {
	l := c.logs[actor]
	if l == nil {
		l = &actorLog{}
		c.logs[actor] = l
	}
	return l
}

// add inserts a batch, unless it exists. It may overlap the end of the log.
func (l *actorLog) add(b encoded) error {
	if b.first > uint64(len(l.hashes))+1 {
		return fmt.Errorf("write batch %d of actor %s: the entries before it are missing", b.first, b.actor)
	}
	i, found := slices.BinarySearchFunc(l.batches, b.first, func(s storedBatch, first uint64) int { return cmp.Compare(s.first, first) })
	if found {
		return nil
	}
	l.batches = slices.Insert(l.batches, i, b.storedBatch)
	for i, h := range b.hashes {
		if b.first+uint64(i) == uint64(len(l.hashes))+1 {
			l.hashes = append(l.hashes, h)
		}
	}
	return nil
}

// compact replaces batches with the compacted batch that was made from them. Invariant: no entry's
// hash changes.
func (l *actorLog) compact(b encoded) {
	i, found := slices.BinarySearchFunc(l.batches, b.first, func(s storedBatch, first uint64) int { return cmp.Compare(s.first, first) })
	if !found {
		return
	}
	j := i
	for next := b.first; next <= b.last; j++ {
		if j == len(l.batches) || l.batches[j].first != next {
			return
		}
		next = l.batches[j].last + 1
	}
	last, err := crdt.DecodeBatch(l.batches[j-1].raw)
	if err != nil || last.LastHash() != b.hashes[len(b.hashes)-1] || !bytes.Equal(last.Sig, b.sig) {
		return
	}
	l.batches = slices.Replace(l.batches, i, j, b.storedBatch)
}

// Batches calls yield for every batch, sorted by actor and first entry. It returns the high-water
// mark of the last commit that has one.
func (d *Disk) Batches(yield func(crdt.Batch) error) (crdt.HighWater, error) {
	return d.Since(nil, yield)
}

// Checkpoint opens the last saved checkpoint. It returns nil if there is none.
func (d *Disk) Checkpoint() (crdt.File, error) {
	if d.checkpoint == nil {
		return nil, nil
	}
	return file{bytes.NewReader(d.checkpoint)}, nil
}

// SaveCheckpoint replaces the checkpoint. The disk keeps the slice.
func (d *Disk) SaveCheckpoint(content []byte) { d.checkpoint = content }

// file is an open checkpoint.
type file struct{ *bytes.Reader }

// Close does nothing.
func (file) Close() error { return nil }

// errBehind is the error if the log does not continue from a checkpoint.
var errBehind = errors.New("the log does not hold what the checkpoint was made of")

// Since calls yield for every batch with entries after the heads. It returns an error if the log
// does not contain the heads.
func (d *Disk) Since(heads crdt.Heads, yield func(crdt.Batch) error) (crdt.HighWater, error) {
	for actor, head := range heads { // any missing head is an error
		if have, _ := d.Hash(actor, head.Seq); have != head.Hash {
			return d.durable.high, errBehind
		}
	}
	for _, actor := range d.Actors() {
		for _, stored := range d.durable.logs[actor].from(heads[actor].Seq + 1) {
			b, err := crdt.DecodeBatch(stored.raw)
			if err == nil {
				err = yield(b)
			}
			if err != nil {
				return d.durable.high, err
			}
		}
	}
	return d.durable.high, nil
}

// from returns the batches from the first one that reaches an entry.
func (l *actorLog) from(seq uint64) []storedBatch {
	return l.batches[sort.Search(len(l.batches), func(i int) bool { return l.batches[i].last >= seq }):]
}

// HighWater returns the high-water mark of the last commit that has one.
func (d *Disk) HighWater() crdt.HighWater { return d.durable.high }

// Local returns a copy of the private key space.
func (d *Disk) Local() map[string][]byte { return maps.Clone(d.durable.local) }

// ReadRange returns encoded batches of the range, from its start. It returns about maxBytes, but at
// least one batch if there is any.
func (d *Disk) ReadRange(r crdt.Range, maxBytes int) [][]byte {
	l := d.durable.logs[r.Actor]
	if l == nil {
		return nil
	}
	var out [][]byte
	size := 0
	for _, b := range l.from(r.From) {
		if size += len(b.raw); b.first > r.To || size > maxBytes && len(out) > 0 {
			break
		}
		out = append(out, b.raw)
	}
	return out
}

// Stored is ReadRange with the signature that a core needs.
func (d *Disk) Stored(r crdt.Range, maxBytes int) ([][]byte, error) {
	return d.ReadRange(r, maxBytes), nil
}

// Hash returns the hash of a durable entry.
func (d *Disk) Hash(actor crdt.ActorID, seq uint64) (crdt.ID, bool) {
	l := d.durable.logs[actor]
	if l == nil || seq == 0 || seq > uint64(len(l.hashes)) {
		return crdt.ID{}, false
	}
	return l.hashes[seq-1], true
}

// Last returns the sequence number of the actor's last durable entry.
func (d *Disk) Last(actor crdt.ActorID) uint64 {
	if l := d.durable.logs[actor]; l != nil {
		return uint64(len(l.hashes))
	}
	return 0
}
