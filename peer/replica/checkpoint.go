package replica

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// A peer folds its log when it starts. To keep starts short, it saves the folded state as a
// checkpoint from time to time and at a clean stop. The next start folds only later entries. A
// checkpoint is never trusted: its records have checksums, and the log must continue from its
// heads. In any doubt the whole log is folded.

// checkpointAfter is the number of entries, beyond one per object, that a start may have to fold
// before a checkpoint is due.
const checkpointAfter = 10_000

// maxInMemory is the number of bytes of objects at rest that may be outside the checkpoint before
// the next one is due. If a quarter of the checkpoint is larger, that applies.
const maxInMemory = 8 << 20

// CheckpointDue reports whether a new checkpoint of a state with so many objects is worth its cost.
func (c *Replica) CheckpointDue(objects int) bool {
	j := c.journal
	return j.since >= checkpointAfter+objects || c.compaction.checkpointDue() || j.state.InMemory() > j.unsaved+max(maxInMemory, j.state.OnDisk()/4)
}

// Checkpoint captures the state, which can then be written while the core continues. Call it
// between turns, when all folded entries are durable. Each object is saved with its note.
func (c *Replica) Checkpoint(notes func(crdt.Ref) string) *crdt.Checkpoint {
	j := c.journal
	standing := j.standing()
	compacted := c.compaction.within(j.log.Heads())
	extra := slices.Concat(binary.BigEndian.AppendUint64(nil, j.recent.oldest()), standing[:], compacted[:])
	c.compaction.unsaved, c.compaction.saved = false, c.turn.Now
	for _, id := range j.c.turn.Trust.Heads() {
		extra = append(extra, id[:]...)
	}
	j.since, j.unsaved = 0, j.state.InMemory()
	return crdt.Capture(j.log, j.state, extra, notes)
}

// CheckpointUseful reports whether a start would fold less from a new checkpoint than from the last
// one.
func (r Reader) CheckpointUseful() bool { return r.c.journal.since > 0 || r.c.compaction.unsaved }

// Settle tells the core that a checkpoint was saved to file, which then belongs to the core.
// Objects at rest that have not changed since the capture are read from there.
func (r Reader) Settle(saved *crdt.Checkpoint, file crdt.File) error {
	r.c.journal.unsaved = 0
	return r.c.journal.state.Settle(saved, file)
}

// Close closes the file of the checkpoint. It must be the last call.
func (r Reader) Close() error { return r.c.journal.state.Close() }

// Resumed reports whether the core started from a checkpoint.
func (r Reader) Resumed() bool { return r.c.journal.resumed }

// resume starts from the checkpoint. It returns the objects that changed since, or false if there is
// no checkpoint, or in any doubt.
func (j *journal) resume(rec Recovery, noted func(crdt.Ref, string) (bool, error)) (resumed bool, changed map[crdt.Ref]bool, err error) {
	if rec.Checkpoint == nil || rec.Since == nil {
		return false, nil, nil
	}
	file, err := rec.Checkpoint()
	if err != nil || file == nil {
		return false, nil, nil //nolint:nilerr // the log is folded instead
	}
	changed = map[crdt.Ref]bool{}
	err = Readable(func() (err error) {
		if err = j.read(file, noted); err == nil {
			j.before, err = rec.Since(j.log.Heads(), j.takeStored(changed))
		}
		return err
	})
	if err != nil {
		return false, nil, file.Close() // the log is folded instead
	}
	return true, changed, nil
}

// Readable calls do, which reads objects. If one of them can't be read from its checkpoint any
// more, Readable recovers the panic and returns it as an error.
func Readable(do func() error) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *crdt.Unreadable:
			err = r
		default:
			panic(r) // another kind of panic
		}
	}()
	return do()
}

// read restores a checkpoint. It fails if the checkpoint does not fit the rest of the disk.
func (j *journal) read(file crdt.File, noted func(crdt.Ref, string) (bool, error)) error {
	var bad error
	var recent []crdt.Ref
	extra, err := crdt.ReadCheckpoint(file, j.log, j.state, func(ref crdt.Ref, text string) {
		is, err := noted(ref, text)
		if bad = cmp.Or(bad, err); is {
			recent = append(recent, ref)
		}
	})
	if err := errors.Join(err, bad); err != nil {
		return err
	}
	const id = len(crdt.ID{})
	if len(extra) < 8+2*id || len(extra)%id != 8 {
		return errors.New("the checkpoint does not say what it was made with")
	}
	j.folded = j.log.Heads()
	if standing := j.standing(); !bytes.Equal(extra[8:][:id], standing[:]) {
		return errors.New("the checkpoint was made by a program with other owners, or is older than a removal or its end")
	}
	if compacted := j.c.compaction.within(j.log.Heads()); !bytes.Equal(extra[8+id:][:id], compacted[:]) {
		return errors.New("the checkpoint is older than what is compacted")
	}
	for head := range slices.Chunk(extra[8+2*id:], id) {
		if !j.c.turn.Trust.Has(crdt.ID(head)) { // an older copy of the disk: changes that these records permit must wait
			return errors.New("the checkpoint was made with records of authorisation that are not here")
		}
	}
	j.recall = binary.BigEndian.Uint64(extra)
	for _, f := range j.log.Forks() {
		if j.log.Head(f.Actor).Seq >= f.Seq {
			return errors.New("the checkpoint is older than a proof against an actor")
		}
	}
	for _, ref := range recent {
		j.remember(ref)
	}
	return nil
}

// remember adds the latest results of an object from a checkpoint to the recent ones.
func (j *journal) remember(ref crdt.Ref) {
	o, ok := j.state.Object(ref)
	if !ok {
		return
	}
	owners := j.c.cfg.Ownership
	o.ResultsAfter(max(j.recall, j.recent.oldest()), func(step string, hlc uint64, r *crdt.Register) {
		j.recent.note(j.c, crdt.Change{
			At: crdt.Place{Machine: r.Executor}, Object: ref, Author: api.LoopAuthor + owners.Step(ref.Kind, step), HLC: hlc,
			Ops: []crdt.Op{{Kind: crdt.OpResult, Path: step, Register: r}},
		})
	})
}

// oldest returns the lowest clock reading of a result that is worth keeping.
func (r *recent) oldest() uint64 {
	if len(r.list) < maxEvents {
		return 0
	}
	return r.list[len(r.list)-maxEvents].HLC
}
