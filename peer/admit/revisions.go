package admit

import (
	"encoding/hex"
	"math"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// SetName returns the name that people use for a change set, or "" for none.
func SetName(set [16]byte) string {
	if set == [16]byte{} {
		return ""
	}
	return hex.EncodeToString(set[:6])
}

// RevisionRun is the period in which an object's steps worked on one revision.
type RevisionRun struct {
	From  int64  // when the revision was written, in Unix milliseconds; 0 if the run was selected by time
	Until uint64 // clock reading at the end of the run
}

// RevisionRunOf returns the run of a revision, or the whole history up to a time. A revision's run ends when the next revision is
// written or the object is deleted.
func RevisionRunOf(key api.Key, o *crdt.Object, when string) (r RevisionRun, fault *api.Error) {
	revs, fault := RevisionAt(key, o, when)
	if fault != nil {
		return r, fault
	}
	if t, err := time.Parse(time.RFC3339, when); err == nil {
		return RevisionRun{Until: afterTime(t)}, nil
	}
	r.Until = math.MaxUint64
	var began uint64
	for _, id := range revs {
		rev, _ := o.Rev(id)
		began = max(began, rev.Stamp)
		r.From = max(r.From, crdt.Millis(rev.HLC))
	}
	for _, rev := range o.Revs() {
		if (rev.IsRev || rev.Deletes) && rev.Refused == "" && rev.Stamp > began {
			r.Until = min(r.Until, rev.Stamp-1)
		}
	}
	return r, nil
}

// afterTime returns the first clock reading after t. A time without a fraction stands for the
// whole second, as people copy it from a list.
func afterTime(t time.Time) uint64 {
	unit := time.Millisecond
	if t.Nanosecond() == 0 {
		unit = time.Second
	}
	return uint64(t.Add(unit).UnixMilli()) << 16
}

// RevisionAt returns the revisions that a name denotes, or those that were current at a time (RFC 3339).
func RevisionAt(key api.Key, o *crdt.Object, when string) (revs []crdt.ID, fault *api.Error) {
	if t, err := time.Parse(time.RFC3339, when); err == nil {
		revs = o.HeadsAt(afterTime(t))
	} else if revs, err = o.ParseRev(when); err != nil {
		return nil, NameFault(key, o, when, err)
	}
	if len(revs) == 0 {
		return nil, api.Errorf(api.NotFound, "%s did not exist at %s", key, when)
	}
	return revs, nil
}

// NameFault returns the error for a name that denotes no single revision: malformed, ambiguous or unknown.
func NameFault(key api.Key, o *crdt.Object, name string, err error) *api.Error {
	digits, _, _ := strings.Cut(name, ".")
	number, fault := strconv.ParseUint(digits, 10, 64)
	if fault != nil {
		return api.Errorf(api.Invalid, "%s: %w", key, err)
	}
	for _, r := range o.Revs() {
		if r.IsRev && r.Number == number {
			return api.Errorf(api.AmbiguousRev, "%s: %w", key, err)
		}
	}
	return api.Errorf(api.NotFound, "%s: %w; `peer history %s` lists the revisions", key, err, key)
}
