package peer

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/custom"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
)

// ackTimeout is how long an answer waits for a second disk before it reports that the change
// is only on this one.
const ackTimeout = 3 * time.Second

// maxPending bounds the writes that wait for a second disk.
const maxPending = 10_000

// writes converts people's requests to changes, and answers once they are durable.
type writes struct {
	c       *Core
	pending []pendingWrite
}

// pendingWrite is part of a commit here, and waits for another machine's disk.
type pendingWrite struct {
	answer   Answer
	seq      uint64
	deadline time.Time
}

// begin checks a whole change set, and then writes all of it.
func (w *writes) begin(req Write) *api.Error {
	if fault := RefuseOnMember(w.c, "change the cluster"); fault != nil {
		return fault
	}
	answer := Answer{Request: req.Request}
	if len(w.pending) >= maxPending {
		return api.Errorf(api.TooLarge, "%d writes are already waiting for confirmation by another machine; try again when the other machines can be reached", len(w.pending))
	}
	if fault := checkOrder(w.c, req); fault != nil {
		return fault
	}
	set := w.newSet(req)
	edits, fault := w.complete(req.Edits)
	if fault != nil {
		return fault
	}
	next, fault := w.preview(edits)
	if fault != nil {
		return fault
	}
	changes := make([]crdt.Change, 0, len(edits))
	var losers []crdt.Change
	answer.Objects = make([]Outcome, 0, len(edits))
	for _, edit := range edits {
		ch, outcome, err := w.prepare(next, edit)
		if err != nil {
			return err
		}
		ch.Author, ch.Message, ch.Set = req.Author, req.Message, set
		changes = append(changes, ch)
		if others := w.losers(edit, ch); len(others) > 0 {
			losers = append(losers, others...)
			if outcome.Result == "unchanged" {
				outcome.Result = "changed"
			}
		}
		answer.Objects = append(answer.Objects, outcome)
	}
	if fault := cmp.Or(checkQuotas(w, edits), checkSync(w, edits)); fault != nil {
		return fault
	}
	for _, ch := range slices.Concat(losers, changes) {
		if fault := replica.Legible(&ch); fault != nil {
			return fault
		}
	}
	for _, ch := range losers { // first, or a loser would get the name
		w.c.engine.Record(ch)
		answer.Set = hex.EncodeToString(set[:6])
	}
	w.commit(req, set, changes, answer)
	return nil
}

// complete adds the fields and objects that edits imply.
func (w *writes) complete(edits []Edit) ([]Edit, *api.Error) {
	edits = withUpdates(w.c, withDefaults(w, w.expand(edits)))
	return w.withVolumes(withEndedPercentages(w.c, edits))
}

func (w *writes) newSet(req Write) (set [16]byte) {
	b := append(append(make([]byte, 0, 128), req.Author...), ' ')
	b = append(strconv.AppendInt(b, w.c.turn.Now.UnixMilli(), 10), ' ')
	sum := sha256.Sum256(strconv.AppendUint(b, w.c.turn.Random.Uint64(), 16))
	copy(set[:], sum[:])
	if req.OneOff {
		copy(set[len(set)-len(oneOffMark):], oneOffMark)
	}
	return set
}

// oneOffMark ends the ID of a change set for a one-off command. So each change has the mark, in a form that older peers store and pass on,
// and that no author chooses. Logs keep it, so it must not change.
const oneOffMark = "one-off\x00"

// IsForOneOff reports whether a change was written with [Write.OneOff].
func IsForOneOff(rev crdt.Rev) bool { return bytes.HasSuffix(rev.Set[:], []byte(oneOffMark)) }

// commit writes the changes. The answer then waits for a second disk.
func (w *writes) commit(req Write, set [16]byte, changes []crdt.Change, answer Answer) {
	for i, ch := range changes {
		o := &answer.Objects[i]
		if len(ch.Ops) > 0 {
			answer.Set = hex.EncodeToString(set[:6])
			o.Change = w.c.engine.Record(ch)
		}
		if obj, ok := w.c.replica.State().Object(ch.Object); ok {
			o.show(obj)
		}
	}
	if req.Audit != "" && (answer.Set != "" || len(req.Edits) == 0) {
		answer.Set = hex.EncodeToString(set[:6])
		recordAudit(w.c, req, set)
	}
	recordOrder(w.c, req, set, answer.Set != "")
	if answer.Set == "" {
		w.c.answers = append(w.c.answers, answer)
		return
	}
	w.pending = append(w.pending, pendingWrite{answer: answer, seq: w.c.replica.OwnSeq(), deadline: w.c.turn.Now.Add(ackTimeout)})
}

// show sets the revision that an edit created or left.
func (o *Outcome) show(obj *crdt.Object) {
	if !o.Change.IsZero() {
		o.ID, o.Rev = engine.ShortID(obj), obj.Number()
	}
	if obj.IsRev(o.Change) {
		o.Shown = obj.RevName(o.Change)
	} else { // a restart or a switch creates no revision
		o.Shown = obj.Current()
	}
}

// prepare converts one edit to a change. The change has no ops if the edit changes nothing.
func (w *writes) prepare(next preview, edit Edit) (crdt.Change, Outcome, *api.Error) {
	ref := crdt.Ref(edit.Key)
	outcome := Outcome{Key: edit.Key, Result: "unchanged"}
	old, exists := w.c.engine.Live(ref)
	if fault := w.known(next, edit, exists); fault != nil {
		return crdt.Change{}, outcome, fault
	}
	if fault := w.rejectMemberDeletion(edit); fault != nil {
		return crdt.Change{}, outcome, fault
	}
	kind := next.Kinds[edit.Key.Kind].Kind
	if edit.Kind == EditSwitch {
		return w.prepareSwitch(next, edit)
	}
	if err := guard(edit, old, exists); err != nil {
		return crdt.Change{}, outcome, err
	}
	ch := crdt.Change{Object: ref}
	current := api.Fields{}
	if exists {
		ch.Incarnation, ch.Parents = old.ID(), old.Heads()
		current = api.Fields(old.Values())
		outcome.ID, outcome.Rev = engine.ShortID(old), old.Number()
	}
	if err := ownedByParent(edit, old, exists, current); err != nil {
		return ch, outcome, err
	}
	if edit.Kind == EditDelete {
		ch.Ops, outcome.Result = []crdt.Op{{Kind: crdt.OpDelete}}, "deleted"
		return ch, outcome, nil
	}
	edit, err := w.plainSwitch(next, edit, current)
	if err != nil {
		return ch, outcome, err
	}
	edits := editsOf(edit, current)
	if exists {
		edits = append(edits, settling(edit, old, current, edits)...)
	}
	if err := w.check(kind, edit.Key, current, edits); err != nil {
		return ch, outcome, err
	}
	if !exists {
		ch.Ops, outcome.Result = append(ch.Ops, crdt.Op{Kind: crdt.OpCreate}), "created"
	} else if len(edits) > 0 {
		outcome.Result = "changed"
	}
	ch.Ops = append(ch.Ops, registry.Ops(edits)...)
	if exists && len(edits) > 0 && edit.Restores > 0 {
		ch.Ops = append(ch.Ops, kind.RestoreOps(edit.Restores)...)
	}
	return ch, outcome, nil
}

// known refuses objects of unknown kinds, and new objects of a deleted Kind.
func (w *writes) known(next preview, edit Edit, exists bool) *api.Error {
	if _, ok := next.Kinds[edit.Key.Kind]; !ok {
		return api.Errorf(api.NotFound, "%s", next.Catalog.Unknown(edit.Key.Kind))
	}
	if problems := next.Catalog.CheckKey(edit.Key); len(problems) > 0 {
		return &api.Error{Code: api.SpecInvalid, Message: "the name is not valid; nothing was changed", Problems: problems}
	}
	k, _ := next.Catalog.KindByName(edit.Key.Kind)
	kind := custom.KindObject(edit.Key.Kind)
	if k.Custom && !exists && edit.Kind == EditApply && !w.c.engine.Alive(k.Name) && !next.writes(kind) {
		return api.Errorf(api.NotFound, "%s was deleted, so its kind can have no new objects; apply the Kind again first", kind)
	}
	return nil
}

// rejectMemberDeletion refuses to delete the object of a machine that still belongs to the cluster.
func (w *writes) rejectMemberDeletion(e Edit) *api.Error {
	deletes := e.Kind == EditDelete || e.Kind == EditSwitch && e.Switch.Target == lifecycle.Deleted
	if _, member := w.c.IDOf(e.Key.Name); deletes && member && kinds.Catalog().Table(e.Key.Kind).IsMachine {
		return api.Errorf(api.Invalid, "%s is a member of the cluster, so it can't be deleted; nothing was changed. "+
			"`peer machine drain %s` moves its pods away, `peer machine remove %s` removes it", e.Key, e.Key.Name, e.Key.Name)
	}
	return nil
}

func guard(edit Edit, old *crdt.Object, exists bool) *api.Error {
	switch {
	case edit.MustNotExist && exists:
		return api.Errorf(api.AlreadyExists, "%s already exists; change it with `peer apply`, or choose another name", edit.Key)
	case (edit.MustExist || edit.Kind != EditApply) && !exists:
		return api.Errorf(api.NotFound, "%s does not exist; list the existing objects with `peer get`", edit.Key)
	case edit.Seen != "" && edit.Seen != seenOf(old, exists):
		return api.Errorf(api.Overtaken, "someone has changed %s since the files were read; nothing was changed. Try again", edit.Key)
	case !edit.Base.IsZero() && exists && !slices.Contains(old.Heads(), edit.Base):
		return api.Errorf(api.Conflict, "%s was changed in the meantime; see `peer history %s`, and edit it again", edit.Key, edit.Key)
	}
	return nil
}

func seenOf(o *crdt.Object, exists bool) string {
	if !exists {
		return api.SeenNone
	}
	return api.Seen(engine.ShortID(o), o.Current())
}

// ownedByParent refuses to change the spec of a child or to delete it: its parent's loop owns it
// and would restore it. People may still change its lifecycle fields.
func ownedByParent(edit Edit, old *crdt.Object, exists bool, current api.Fields) *api.Error {
	if !exists || kinds.Catalog().SpecOwner(edit.Key.Kind, old.Creator()) == api.People {
		return nil
	}
	touches := func(e api.FieldDiff) bool { return api.Below(e.Path, "spec") }
	if edit.Kind != EditDelete && !slices.ContainsFunc(editsOf(edit, current), touches) {
		return nil
	}
	parent := current.String(engine.FieldParent)
	return api.Errorf(api.WrongOwner, "%s belongs to %s, which owns its spec; edit that object instead, with `peer edit %s`", edit.Key, parent, parent)
}

func editsOf(edit Edit, current api.Fields) []api.FieldDiff {
	if edit.Kind == EditApply {
		return api.EditsForApply(current, edit.Fields)
	}
	wanted := current.Clone()
	maps.Copy(wanted, edit.Fields)
	for _, path := range edit.Unset {
		delete(wanted, path)
	}
	return api.Diff(current, wanted)
}

// check validates the resulting object, and refuses changes of fields that people don't own.
func (w *writes) check(kind registry.Compiled, key api.Key, current api.Fields, edits []api.FieldDiff) *api.Error {
	after := current.Clone()
	for _, e := range edits {
		if owner := kinds.Catalog().OwnerOf(key.Kind, e.Path); owner != api.People {
			return api.Errorf(api.WrongOwner, "%s: loop %[3]q owns %[2]s, so you can't set it; see `peer explain %[4]s.%[5]s`", key, e.Path, owner, key.Kind, e.Path)
		}
		if e.New == "" {
			delete(after, e.Path)
			continue
		}
		if fault := w.supported(key, e.Path, e.New); fault != nil {
			return fault
		}
		after[e.Path] = e.New
	}
	problems := kind.Validate(after)
	if len(problems) > 0 {
		message := fmt.Sprintf("%s is invalid; nothing was changed", key)
		return &api.Error{Code: api.SpecInvalid, Message: message, Problems: problems, Object: key}
	}
	return nil
}

// supported refuses a field that the peer of some machine would ignore, or whose value it would misread.
func (w *writes) supported(key api.Key, path, value string) *api.Error {
	since := max(level.Since(kinds.Catalog(), key.Kind, path), level.SinceValue(path, value))
	if since == 0 {
		return nil
	}

	c := w.c.Cluster(nil)
	old := level.Behind(c, since)
	if old == "" {
		return nil
	}
	remedy := "Run `peer upgrade`"
	if c.Member(old).Untrusted {
		remedy += fmt.Sprintf(", or `peer machine remove %s` if you don't trust that member's report", old)
	}
	return api.Errorf(api.Invalid, "%s: the peer of %s is too old for %s; nothing was changed. %s", key, old, path, remedy)
}

// settle answers the writes that another machine has on disk, or whose deadline has passed.
func (w *writes) settle() {
	if len(w.pending) == 0 {
		return
	}
	alone := len(w.c.turn.Trust.List) < 2
	w.c.answers = slices.Grow(w.c.answers, len(w.pending))
	still := w.pending[:0]
	for _, p := range w.pending {
		holder, held := w.c.replica.Holder(p.seq)
		switch {
		case held:
			p.answer.HeldBy = w.c.turn.Trust.NameOf(holder)
		case alone:
			p.answer.Alone = true
		case w.c.turn.Now.Before(p.deadline):
			still = append(still, p)
			continue
		}
		w.c.answers = append(w.c.answers, p.answer)
	}
	clear(w.pending[len(still):])
	w.pending = still
}

func (w *writes) nextWake() time.Time {
	var next time.Time
	for _, p := range w.pending {
		next = turn.Earliest(next, p.deadline)
	}
	return next
}

// asError converts an error to an [api.Error], with a code.
func asError(err error) *api.Error {
	var known *api.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &known):
		return known
	}
	if code := identity.CodeOf(err); code != "" {
		return api.Errorf(code, "%w", err)
	}
	return api.Errorf(api.Internal, "%w", err)
}
