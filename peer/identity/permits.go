package identity

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/crdt"
)

// personPrefix is the prefix of authors that are people.
const personPrefix = "user:"

// maxVerdicts bounds the cache of Permits.
const maxVerdicts = 8192

// verdictKey is everything that a cached verdict depends on, besides the records.
type verdictKey struct {
	seen   crdt.ID // digest of the authorisation heads
	signer crdt.MachineID
}

// Permits decides whether a change is permitted at its place. It returns nil, an error that wraps
// [ErrRefused] with the reason, or one that wraps crdt.ErrNotYet while the authorisation heads that
// the change names are missing. The change's machine must have had authority as the author saw it,
// and the entry must lie inside every valid cut of the machine, seen by the author or not. The
// machine attests people (docs/adr/0030).
//
// The verdict depends only on the change, its place and the set of records, so that replicas with
// the same records agree. A new record can change it. Callers that keep verdicts compare
// [Snapshot.Standing] before and after.
func (l *Log) Permits(c crdt.Change) error {
	s := l.Snapshot()
	key := verdictKey{digest(l.id, c.Auth), c.At.Machine}
	why, known := l.verdicts[key]
	if !known {
		seen, err := s.reach(c.Auth)
		if err != nil {
			return err
		}
		why = s.judge.refuseSigner(c.At.Machine, seen)
		if len(l.verdicts) >= maxVerdicts {
			clear(l.verdicts)
		}
		l.verdicts[key] = why
	}
	if why != "" {
		return fmt.Errorf("%w: %s", ErrRefused, why)
	}
	return s.inside(c)
}

// inside checks a change against every valid cut of its machine.
func (s *Snapshot) inside(c crdt.Change) error {
	for _, cut := range s.judge.cutsOf(c.At.Machine) {
		nd := s.judge.nodes[cut]
		if s.spares(cut, c.Author, c.At) {
			continue
		}
		seen, err := s.reach(c.Auth)
		if err != nil {
			return err
		}
		if !s.judge.restored(c.At.Machine, cut, seen) {
			return fmt.Errorf("%w: it is outside the cut of machine %s, whose log contains it, by record %s", ErrRefused, c.At.Machine, nd.rec.id)
		}
	}
	return nil
}

// refuseSigner returns why a machine had no authority after the records that were seen, or "" if it had.
func (v *view) refuseSigner(m crdt.MachineID, seen past) string {
	if !v.admitted(m, seen) {
		return fmt.Sprintf("machine %s, whose log contains it, was not a member according to the heads that it names", m)
	}
	for _, c := range v.cutsOf(m) {
		if seen.has(c) && !v.restored(m, c, seen) {
			return fmt.Sprintf("machine %s, whose log contains it, was removed by record %s", m, v.nodes[c].rec.id)
		}
	}
	return ""
}

// spares reports whether a change stays valid despite a removal. It does if it lies inside the
// cut, or if a person wrote it and the machine is not distrusted. A member that leaves can't revoke
// its entries as a manager.
func (s *Snapshot) spares(cut int, author string, at crdt.Place) bool {
	nd := s.judge.nodes[cut]
	r, _ := removal(nd.rec.Body)
	if !r.Distrust && strings.HasPrefix(author, personPrefix) {
		return true
	}
	return within(r.Cut, at) || (nd.issuer == at.Machine && within(s.members[at.Machine], at))
}

// reach returns the part of the log that a change's author had seen.
func (s *Snapshot) reach(heads []crdt.ID) (past, error) {
	var pasts []past
	var points []int
	for _, h := range heads {
		i, ok := s.judge.index[h]
		if !ok {
			return nil, fmt.Errorf("%w: authorisation record %s", crdt.ErrNotYet, h)
		}
		pasts = append(pasts, s.judge.nodes[i].past)
		points = append(points, i)
	}
	return union(pasts, points), nil
}

// Revoked compares the verdicts on an actor's entries, up to and including the one at a place, with
// those in an earlier snapshot. It returns the first entry that may have become invalid, or the one
// after the place if none has. ok is false if any entry may have become valid.
func (s *Snapshot) Revoked(before *Snapshot, at crdt.Place) (from uint64, ok bool) {
	was, is := before.Standing(at), s.Standing(at)
	if slices.Equal(was, is) {
		return at.Seq + 1, true
	}
	if slices.ContainsFunc(was, func(id crdt.ID) bool { return !slices.Contains(is, id) }) || s.ByMember(at) != before.ByMember(at) {
		return 0, false
	}
	from = at.Seq + 1
	for _, id := range slices.DeleteFunc(is, crdt.ID.IsZero) {
		r, removes := removal(s.judge.nodes[s.judge.index[id]].rec.Body)
		switch removes = removes && r.Machine == at.Machine; {
		case removes:
			from = min(from, max(r.Cut[at.Actor].Seq, 1)) // the last one too, since the cut may name another entry there
		case !slices.Contains(was, id):
			return 0, false
		}
	}
	return from, true
}

// Standing returns the records that decide the verdicts on an actor's entries, up to and including
// the one at a place: the valid admissions of its machine, and the cuts that leave some of the
// entries out. The zero ID is added if some are a member's. While the result stays the same, so do
// all verdicts of [Log.Permits] and [Snapshot.ByMember] on these entries.
func (s *Snapshot) Standing(at crdt.Place) []crdt.ID {
	var out []crdt.ID
	for _, i := range s.judge.counting(s.judge.admits[at.Machine]) {
		out = append(out, s.judge.nodes[i].rec.id)
	}
	for _, i := range s.judge.cutsOf(at.Machine) {
		if !s.spares(i, "", at) {
			out = append(out, s.judge.nodes[i].rec.id)
		}
	}
	if s.ByMember(at) {
		out = append(out, crdt.ID{})
	}
	slices.SortFunc(out, crdt.ID.Compare)
	return out
}
