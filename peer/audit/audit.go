// Package audit defines the records of the audit trail, and their place in the log.
//
// A record is the message of a change, so it is signed, replicated and backed up like any other. Its author and time are those of
// the change. The changes belong to objects of the kind [Kind], which no catalog has: no loop sees them, and no request can edit them.
package audit

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/project/verdict"
)

// Kind is the kind of the objects that hold the trail. A custom kind can't have this name, since it begins in lower case.
const Kind = "audit"

// Change is the action of a record that holds only the origin of a change set. The edits are in the set's other changes.
const Change = "change"

// Removal is the action that removes a machine. It is recorded in a cluster without users too, and the plain history shows it.
const Removal = "machine remove"

// Demotion is the action that makes a manager a member. It is recorded and shown like a [Removal].
const Demotion = "machine demote"

// Demoted is the message of a [Demotion] in the plain history.
const Demoted = "demoted to a member"

// maxText bounds each text of a record, in bytes. JSON's escapes at most double that, so a record fits into the message of a change.
const maxText = 256

// MaxNote is like maxText, for the texts of a [Note].
const MaxNote = 48

// Record is one action of a person, with its origin. Logs store its JSON form, so the keys must not change.
type Record struct {
	// Action is the command's name, such as "exec" or "machine remove".
	Action string `json:"action"`
	// Kind, Namespace and Name are those of the object, if the action has one.
	Kind      string `json:"kind,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	// Detail must hold no secret, because records are kept forever.
	Detail string `json:"detail,omitempty"`
	// From is the caller's network address, or empty for a socket on the machine. Via is the machine that took the call.
	From string `json:"from,omitempty"`
	Via  string `json:"via"`

	Note
}

// Note holds the facts about a change set that its changes lack. Only a record with the action [Change] has one, and such a record
// is kept in a cluster without users too. Releases before 0.4.0 ignore it.
type Note struct {
	// Commit is the git commit of the files.
	Commit string `json:"commit,omitempty"`
	// TrialMs is positive if the cluster follows the rollout. It is how long that may stall.
	TrialMs int64 `json:"trial,omitempty"`

	// Rollback marks a rollback that a person has asked for. Restores names the revision of a project that it brings back, and Undoes
	// the change set that it undoes as a whole. Both are empty for a rollback of single objects.
	Rollback bool   `json:"rollback,omitempty"`
	Restores string `json:"restores,omitempty"`
	Undoes   string `json:"undoes,omitempty"`

	// Ends names an earlier change set, whose rollout has had the Outcome. [Record.Detail] is the reason for a failure.
	Ends    string        `json:"ends,omitempty"`
	Outcome verdict.State `json:"outcome,omitempty"`
	// HasRun means that a new program of that change set may have run.
	HasRun bool `json:"hasRun,omitempty"`
}

// Of returns the record of an action on an object.
func Of(action string, key api.Key, detail string) Record {
	return Record{Action: action, Kind: key.Kind, Namespace: key.Namespace, Name: key.Name, Detail: detail}
}

// IsAlwaysKept reports whether the action is recorded in a cluster without users too.
func (r Record) IsAlwaysKept() bool { return r.Action == Removal || r.Action == Demotion }

// Key returns the object of the action, or the zero key.
func (r Record) Key() api.Key { return api.Key{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name} }

// Encode returns the record as the message of a change. It shortens long texts, and replaces unprintable characters.
func (r Record) Encode() string {
	clean(maxText, &r.Action, &r.Kind, &r.Namespace, &r.Name, &r.Detail, &r.From, &r.Via)
	clean(MaxNote, &r.Commit, &r.Restores, &r.Undoes, &r.Ends) // only the peer writes an outcome

	var message strings.Builder
	encoder := json.NewEncoder(&message)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(r) // its types always encode
	return strings.TrimSpace(message.String())
}

func clean(limit int, texts ...*string) {
	const cut = "..."
	for _, text := range texts {
		*text = strings.Map(printable, *text)
		if len(*text) > limit {
			*text = strings.ToValidUTF8((*text)[:limit-len(cut)], "") + cut
		}
	}
}

func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return '?'
}

// Decode returns the record in a message, and whether there is one.
func Decode(message string) (r Record, ok bool) {
	err := json.Unmarshal([]byte(message), &r)
	return r, err == nil && r.Action != ""
}

// Append returns a change that adds to a machine's trail. The caller sets its author and message. Each machine begins a new object
// every hour, so that no two machines edit one, and old ones can stay packed.
func Append(state *crdt.State, machine crdt.MachineID, now time.Time) crdt.Change {
	ref := hourOf(machine, now)
	trail, exists := state.Object(ref)
	if !exists || trail.Deleted() {
		return crdt.Change{Object: ref, Ops: []crdt.Op{{Kind: crdt.OpCreate}}}
	}

	// The fold refuses a change without operations.
	count := crdt.Op{Kind: crdt.OpSet, Path: "spec.records", Value: strconv.FormatUint(trail.Number()+1, 10)}
	return crdt.Change{Object: ref, Incarnation: trail.ID(), Parents: trail.Heads(), Ops: []crdt.Op{count}}
}

func hourOf(machine crdt.MachineID, at time.Time) crdt.Ref {
	return crdt.Ref{Kind: Kind, Name: fmt.Sprintf("%s-%s", at.UTC().Format("2006010215"), machine)}
}

// Entry is a record with its change.
type Entry struct {
	Record
	Rev crdt.Rev
}

// Read returns the entries of all machines, in no order. It includes those of a machine that began an hour twice, as after the
// return of an old disk.
func Read(state *crdt.State) (entries []Entry) {
	for _, hour := range state.Objects(Kind) {
		entries = append(entries, readHour(state, hour.Ref())...)
	}
	return entries
}

// ReadBetween is like [Read], for one machine and the hours that contain two times or lie between them.
func ReadBetween(state *crdt.State, machine crdt.MachineID, from, to time.Time) (entries []Entry) {
	for hour := from.Truncate(time.Hour); !hour.After(to); hour = hour.Add(time.Hour) {
		entries = append(entries, readHour(state, hourOf(machine, hour))...)
	}
	return entries
}

func readHour(state *crdt.State, hour crdt.Ref) (entries []Entry) {
	for _, incarnation := range state.Incarnations(hour) {
		for _, rev := range incarnation.Revs() {
			if record, ok := Decode(rev.Message); ok {
				entries = append(entries, Entry{record, rev})
			}
		}
	}
	return entries
}
