package decide

import (
	"slices"
	"strings"

	"starling.dev/starling/lifecycle/finding"
)

// crowded reports whether a problem's object has enough entries of that severity. Hearsay counts against its witness instead.
// Silenced problems count apart from the others.
func crowded(entries []Entry, p Problem) bool {
	object, _, _ := strings.Cut(p.ID, ":")
	return maxOfObject <= count(entries, func(e Entry) bool {
		switch {
		case e.Severity != p.Severity || e.Hearsay != p.Hearsay || e.Silenced != p.Silenced:
			return false
		case p.Hearsay:
			return e.Witness == p.witness()
		}
		return strings.HasPrefix(e.ID, object+":")
	})
}

// hasRoom reports whether a problem may get an entry. Silenced problems only borrow their room.
func hasRoom(entries []Entry, p Problem) bool {
	switch {
	case p.Reserved:
		return true
	case p.Silenced:
		return len(entries) < MaxEntries
	case p.Untrusted && !memberHasRoom(entries, p):
		return false
	case count(entries, func(e Entry) bool { return !e.Silenced }) >= MaxEntries:
		return false
	}
	minor := count(entries, func(e Entry) bool { return !e.Silenced && e.Severity < finding.Critical })
	return p.Severity == finding.Critical || minor < maxMinor
}

// memberHasRoom is like hasRoom, within the share of the untrusted machine that observes a problem.
func memberHasRoom(entries []Entry, p Problem) bool {
	own := func(e Entry) bool { return !e.Silenced && e.Witness == p.witness() }
	minor := count(entries, func(e Entry) bool { return own(e) && e.Severity < finding.Critical })
	return count(entries, own) < maxOfMember && (p.Severity == finding.Critical || minor < maxMinorOfMember)
}

// makeRoom drops a silenced entry if there are too many entries for another one.
func makeRoom(entries []Entry) []Entry {
	if i := slices.IndexFunc(entries, func(e Entry) bool { return e.Silenced }); i >= 0 && len(entries) >= MaxEntries {
		return slices.Delete(entries, i, i+1)
	}
	return entries
}

func count(entries []Entry, counts func(Entry) bool) (n int) {
	for _, e := range entries {
		if counts(e) {
			n++
		}
	}
	return n
}
