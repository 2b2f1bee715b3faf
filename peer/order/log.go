package order

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// kind is that of the hidden objects. It is in lower case, so no custom kind can have it.
const kind = "order"

// The fields of an entry. Logs store them, so they must not change.
const (
	fieldNames      = "spec.names"
	fieldUndoes     = "spec.undoes"
	fieldWinner     = "spec.winner"
	fieldSupersedes = "spec.supersedes"
	fieldMixed      = "spec.mixed"
	// groupJoined has the tips of other incarnations that an entry follows. Both sides of a partition may have created the object.
	groupJoined = "spec.joined"
)

// Log is a snapshot of a project's entries.
type Log struct {
	ref crdt.Ref
	// holder has the name, and gets new entries. It is nil before the first.
	holder       *crdt.Object
	incarnations []*crdt.Object
}

// Of returns the log of a project.
func Of(state *crdt.State, project string) Log {
	l := Log{ref: crdt.Ref{Kind: kind, Name: project}}
	if holder, exists := state.Object(l.ref); exists {
		l.holder, l.incarnations = holder, state.Incarnations(l.ref)
	}
	return l
}

// Tips returns the entries that no other follows, sorted.
func (l Log) Tips() (tips []crdt.ID) {
	for _, o := range l.incarnations {
		tips = append(tips, slices.DeleteFunc(o.Heads(), l.isJoined)...)
	}
	slices.SortFunc(tips, compareIDs)
	return tips
}

func compareIDs(a, b crdt.ID) int { return bytes.Compare(a[:], b[:]) }

func joinedPath(id crdt.ID) string { return groupJoined + "." + hex.EncodeToString(id[:]) }

func (l Log) isJoined(id crdt.ID) bool {
	return slices.ContainsFunc(l.incarnations, func(o *crdt.Object) bool { return api.Fields(o.Values()).Has(joinedPath(id)) })
}

// IsSettled reports whether one entry follows all others.
func (l Log) IsSettled() bool { return len(l.Tips()) <= 1 }

// Has reports whether an entry has arrived.
func (l Log) Has(id crdt.ID) bool {
	return slices.ContainsFunc(l.incarnations, func(o *crdt.Object) bool { return o.IsRev(id) })
}

// Mixed returns why the project does not run one change set as a whole, or "". It lasts until a person writes the next whole set.
func (l Log) Mixed() string {
	if l.holder == nil {
		return ""
	}
	return api.Fields(l.holder.Values()).String(fieldMixed)
}

// Draft describes the entry of a whole change set.
type Draft struct {
	Project string
	// Undoes names the failed change set that this one undoes, if any.
	Undoes string `json:",omitempty"`
	// After, if set, has the tips from which the change set was planned.
	After []crdt.ID `json:",omitempty"`
	// Settles is set if the change set undoes the losers of a contest.
	Settles *Settlement `json:",omitempty"`
}

// Settlement is the end of a contest.
type Settlement struct {
	Contest
	// Mixed is the reason for [Log.Mixed], or "".
	Mixed string
}

// Accepts reports whether an entry may follow. While the log is not settled, only the settlement of its present tips may.
func (l Log) Accepts(d Draft) bool {
	if d.Settles == nil {
		return l.IsSettled() && (d.After == nil || slices.Equal(d.After, l.Tips()))
	}
	return slices.Equal(d.Settles.Tips, l.Tips())
}

// Append returns the change that adds an entry. The caller sets its change set. names are those of [Names].
func (l Log) Append(d Draft, author string, names []string) crdt.Change {
	ch := crdt.Change{Object: l.ref, Author: author}
	set := func(path, value string) { ch.Ops = append(ch.Ops, crdt.Op{Kind: crdt.OpSet, Path: path, Value: value}) }
	if l.holder == nil {
		ch.Ops = append(ch.Ops, crdt.Op{Kind: crdt.OpCreate})
	} else {
		ch.Incarnation, ch.Parents = l.holder.ID(), l.holder.Heads()
	}
	for _, tip := range l.Tips() {
		if !slices.Contains(ch.Parents, tip) {
			set(joinedPath(tip), "true")
		}
	}

	if d.Undoes != "" {
		set(fieldUndoes, api.Str(d.Undoes))
	}
	if s := d.Settles; s != nil && len(s.Losers) > 0 {
		set(fieldWinner, api.Str(s.Winner))
		set(fieldSupersedes, api.List(s.Losers...))
	}
	if d.Settles != nil && d.Settles.Mixed != "" {
		set(fieldMixed, api.Str(d.Settles.Mixed))
	} else if l.EndsMixed(d, author) {
		ch.Ops = append(ch.Ops, crdt.Op{Kind: crdt.OpUnset, Path: fieldMixed})
	}
	set(fieldNames, api.Str(strings.Join(names, " ")))
	return ch
}

// EndsMixed reports whether an entry ends the state mixed. It is then needed even if its set changes nothing.
func (l Log) EndsMixed(d Draft, author string) bool {
	return l.Mixed() != "" && d.Settles == nil && d.Undoes == "" && !strings.HasPrefix(author, api.ProgramAuthor)
}

// entry is a decoded entry.
type entry struct {
	id    crdt.ID
	set   string
	stamp uint64
	after []crdt.ID
	// isChoice means that a person has asked for this state of the project.
	isChoice bool
	fields   api.Fields
}

// entries returns all entries in the order of their clocks.
func (l Log) entries() (list []entry) {
	for _, o := range l.incarnations {
		for _, rev := range o.Revs() {
			if rev.Refused == "" {
				list = append(list, entryOf(rev))
			}
		}
	}
	slices.SortFunc(list, func(a, b entry) int { return cmp.Or(cmp.Compare(a.stamp, b.stamp), compareIDs(a.id, b.id)) })
	return list
}

func entryOf(rev crdt.Rev) entry {
	e := entry{id: rev.Change, set: hex.EncodeToString(rev.Set[:6]), stamp: rev.Stamp, after: rev.Parents, fields: api.Fields{}}
	for _, op := range rev.Ops {
		if op.Kind == crdt.OpSet {
			e.fields[op.Path] = op.Value
		}
	}
	for _, text := range e.fields.Keys(groupJoined) {
		if raw, err := hex.DecodeString(text); err == nil && len(raw) == len(crdt.ID{}) {
			e.after = append(e.after, crdt.ID(raw))
		}
	}

	e.isChoice = !strings.HasPrefix(rev.Author, api.ProgramAuthor) && !e.fields.Has(fieldUndoes)
	return e
}
