package decide

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/lifecycle/finding"
)

// Entry is a problem that has lasted long enough. It has no sentence: that may quote a pod's output, which must stay out of the log.
type Entry struct {
	ID string `json:"id"`
	// Severity is the worst that the problem has had.
	Severity finding.Severity `json:"severity"`
	// Told is the severity with which the receiver knows the problem, or None.
	Told finding.Severity `json:"told,omitempty"`
	// Since and Ended are Unix times in seconds. Ended is 0 while the problem lasts. The entry goes once its end is delivered.
	Since int64 `json:"since"`
	Ended int64 `json:"ended,omitempty"`
	// Witness is a machine that has observed the problem, or "" if it follows from the replicated state.
	Witness string `json:"witness,omitempty"`
	// Hearsay is that of the [Problem].
	Hearsay bool `json:"hearsay,omitempty"`
	// Silenced says that nothing was sent because of a silence. Such an entry ends without a message.
	Silenced bool `json:"silenced,omitempty"`
	// Repeat says that the receiver may have heard of an end. The problem is announced again if it is seen.
	Repeat bool `json:"repeat,omitempty"`
}

// Waits reports whether the receiver certainly lacks news of the problem.
func (e Entry) Waits() bool { return e.Ended != 0 || (!e.Silenced && e.Told < e.Severity) }

// Ledger is one sender's record of an alert. Each sender stores its own, so that those of a partition's sides don't overwrite each other.
type Ledger struct {
	// Versions is a version vector: the latest ledger of each machine that this one includes.
	Versions map[string]int64
	// Entries has one entry for each ID, the worst first.
	Entries []Entry
	Waits   []Wait
}

// The limits of a ledger, which must fit into one result of a step.
const (
	// MaxEntries limits the entries that a sender adds. Problems that are not critical may take maxMinor of them.
	MaxEntries = 120
	maxMinor   = 80
	// maxMerged limits the entries after a merge, and the entries and waits together.
	maxMerged = 160
	// maxOfObject limits the entries of one object and one severity, so that a machine that invents problems displaces no others.
	maxOfObject = 5
	// maxOfMember limits the entries that rest on the word of one untrusted machine, whatever their objects. Problems that are not
	// critical may take maxMinorOfMember of them.
	maxOfMember, maxMinorOfMember = 30, 20
)

// Includes reports whether a ledger was made with the knowledge of another one.
func (l Ledger) Includes(other Ledger) bool {
	for machine, version := range other.Versions {
		if l.Versions[machine] < version {
			return false
		}
	}
	return true
}

// Merge returns the ledger that follows from all stored ones. Of ledgers that don't know of each other, it keeps every entry.
func Merge(stored []Ledger) Ledger {
	var heads []Ledger
	for _, l := range stored {
		if !slices.ContainsFunc(heads, func(head Ledger) bool { return head.Includes(l) }) {
			heads = append(slices.DeleteFunc(heads, l.Includes), l)
		}
	}

	merged, byID := Ledger{Versions: map[string]int64{}}, map[string][]Entry{}
	for _, l := range heads {
		for machine, version := range l.Versions {
			merged.Versions[machine] = max(merged.Versions[machine], version)
		}
		for _, e := range l.Entries {
			byID[e.ID] = append(byID[e.ID], e)
		}
	}

	for _, sides := range byID {
		merged.Entries = append(merged.Entries, join(sides, len(heads)))
	}
	sortEntries(merged.Entries)
	merged.Entries = merged.Entries[:min(len(merged.Entries), maxMerged)]
	for _, l := range heads {
		merged.Waits = append(merged.Waits, l.Waits...)
	}
	merged.Waits = oldest(merged.Waits, merged.Entries)
	return merged
}

// join combines the entries that some of a number of ledgers have for one problem.
func join(sides []Entry, ledgers int) Entry {
	e, doubtful := sides[0], len(sides) < ledgers
	for _, other := range sides[1:] {
		doubtful = doubtful || (e.Ended == 0) != (other.Ended == 0) || e.Told != other.Told || e.Silenced != other.Silenced
		e = Entry{
			ID: e.ID, Severity: max(e.Severity, other.Severity), Told: max(e.Told, other.Told),
			Since: min(e.Since, other.Since), Ended: min(e.Ended, other.Ended), Witness: max(e.Witness, other.Witness),
			Hearsay: e.Hearsay, Silenced: e.Silenced && other.Silenced, Repeat: e.Repeat || other.Repeat,
		}
	}

	e.Repeat = e.Repeat || (doubtful && !e.Silenced)
	return e
}

// Next returns the ledger that a machine stores after it has changed the entries.
func (l Ledger) Next(machine string, entries []Entry) Ledger {
	next := Ledger{Versions: map[string]int64{}, Entries: entries}
	maps.Copy(next.Versions, l.Versions)
	next.Versions[machine]++
	return next
}

func sortEntries(entries []Entry) {
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(a.ID, b.ID)) })
}

// Delivered returns the entries after the receiver has accepted some of them.
func Delivered(entries, sent []Entry) (after []Entry) {
	for _, e := range entries {
		if slices.Contains(sent, e) {
			if e.Ended != 0 {
				continue
			}
			e.Told, e.Repeat = e.Severity, false
		}
		after = append(after, e)
	}
	return after
}

// Began returns the start of the problem.
func (e Entry) Began() time.Time { return time.Unix(e.Since, 0).UTC() }
