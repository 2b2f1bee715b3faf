package identity

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// A machine has one of two ranks. A manager may issue every record and write every change. A member may only remove itself, and
// write results, which the fold keeps apart. A machine is a member if a [Grant] with Member admitted it, or after its [Demote].
// See docs/adr/0360.
//
// docs/guide/security.md states the main risks of a stolen member. Until it is removed, it can also:
//
//   - keep deployments with spec.scale from shrinking, and make those whose pods it runs grow to their max;
//   - add false figures to a site's status, and lines in its own name to access logs, merged logs and events. These can delay or
//     displace the lines of others, and so end an alert about a pod that keeps losing its readiness;
//   - cause a few warnings about sites and services, whose IDs end in ":reported", and make a service's problem critical;
//   - steer the copies of its volumes to any allowed machine, and take several times their size there, or without a size the disk;
//   - offer false copies for a recovery, and report a false fencing token. The volume then needs `peer volume recover`, or the
//     STARLING_FENCE of its pods stops increasing, also on later machines;
//   - block the lease of a pod that has run on it;
//   - seem near by answering probes early, and so get all connections of a machine whose other pods are far;
//   - see the sizes and times of the connections that it carries;
//   - use up the invitation of a machine that joins through it, or that waits for a call, and cause a few changes of the gossip key;
//   - cut off the reports of a member that reaches a single manager, if that manager is then lost. That member must join again;
//   - report an old release, so that specs with newer fields are refused, and `peer logs --all` reads only the current pods;
//   - claim the WireGuard key or the IPv4 aliases of a member with an earlier release, and in the network mode cloud any IPv6 address;
//   - report a false address, which can lower the MTU of another machine's new pods, or shut out a reader of metrics. So aliases and
//     pools don't avoid the networks that a member reports.
//
// A demoted voter can keep its seat, and seat other stolen members, while the managers are no majority without it. Its removal forces a
// reset of the quorum if it is one of two voters. A machine that has not heard of a demotion passes on any number of the demoted key's
// records, and may keep another history if that machine is demoted again from an old disk. A removed manager can mark the cluster as
// having members, which shuts out the releases without them.

// ErrRivalDemotion means that a former manager has signed a second [Demote].
var ErrRivalDemotion = errors.New("the machine has been demoted already")

// Demote makes its issuer a member, permanently. Its records outside this one's past, and its entries beyond the cut, are a member's.
//
// Only the machine itself can sign it, so it needs no other authority, and every view of the log sees it. Unlike a removed machine, a
// demoted one therefore can't remove others by pretending not to know. The first one that a log attaches is final. Otherwise the key
// could later sign an earlier one, and revoke all that the machine did as a manager, or a later one, and act as a manager again.
type Demote struct {
	// Cut is the last entry of each log that the machine wrote as a manager.
	Cut crdt.Heads
	// Compacted are the SHA-256 hashes of its statements about these logs, ascending. See [crdt.Compacted].
	Compacted []crdt.ID
}

// MaxCompacted bounds [Demote.Compacted].
const MaxCompacted = 2048

func (Demote) kind() Kind { return KindDemote }

func (b Demote) encode(e *encoder) {
	e.cut(b.Cut)
	e.uint(uint64(len(b.Compacted)))
	for _, id := range b.Compacted {
		e.fixed(id[:])
	}
}

// Demote makes the machine with this key a member. Another manager must be a voter, so that the seats can pass to it.
func (l *Log) Demote(key ed25519.PrivateKey, clock uint64, b Demote) (Record, error) {
	if err := CheckDemotion(l, key, clock, b); err != nil {
		return Record{}, err
	}
	return l.issue(key, clock, b)
}

// CheckDemotion returns the error with which [Log.Demote] would refuse. It changes nothing.
func CheckDemotion(l *Log, key ed25519.PrivateKey, clock uint64, b Demote) error {
	s, self := l.Snapshot(), IDOf(publicOf(key))
	m, _ := s.ByID(self)
	isOtherManager := func(seat Seat) bool { return seat.Machine != self && s.IsManager(seat.Machine) }
	switch {
	case m.Member:
		return api.Errorf(api.AlreadyExists, "%s is a member already", m.Name)
	case len(s.Managers()) == 1:
		return api.Errorf(api.Invalid, "%s is the cluster's last manager; add another machine first", m.Name)
	case !slices.ContainsFunc(s.voters.Seats, isOtherManager):
		return api.Errorf(api.NoMajority, "no other manager is a voter yet; try again when `peer machine ls` shows one")
	}

	_, err := signPermitted(l, key, clock, b)
	return err
}

// isRivalDemotion reports whether the record at a position demotes a former manager once more. No log keeps such a record, since the
// sender of a whole log could put it first. Those of a machine that never was a manager have no effect, and are kept: it could
// otherwise split the log, by sending different ones to two managers.
func isRivalDemotion(l *Log, i int, nd *node) bool {
	if nd.rec.Kind != KindDemote {
		return false
	}
	v := l.Snapshot().judge
	first, demoted := v.demotions[nd.issuer]
	return demoted && first != i && admittedAsManager(v, nd.issuer, v.limit)
}

// refuseRank applies rule 5.
func (v *view) refuseRank(i int, nd *node) string {
	r, removes := nd.rec.Body.(Remove)
	leaves := removes && r.Machine == nd.issuer

	isMember := !admittedAsManager(v, nd.issuer, nd.past)
	if d, demoted := v.demotions[nd.issuer]; demoted && !isMember && !v.nodes[d].past.has(i) {
		isMember, leaves = true, leaves && nd.past.has(d)
	}
	if isMember && !leaves {
		return fmt.Sprintf("machine %s, which issued it, is not a manager", nd.issuer)
	}
	return ""
}

// admittedAsManager reports whether a past contains a valid admission of a machine as a manager.
func admittedAsManager(v *view, m crdt.MachineID, within past) bool {
	return slices.ContainsFunc(v.admits[m], func(a int) bool { return within.has(a) && !v.admitsMember(a) && v.refuse(a) == "" })
}

// byManager reports whether a root signed the record at a position, or a manager up to its demotion.
func byManager(v *view, i int, nd *node) bool {
	if d, demoted := v.demotions[nd.issuer]; demoted && i != d && !v.nodes[d].past.has(i) {
		return false
	}
	return nd.root || admittedAsManager(v, nd.issuer, nd.past)
}

// admitsMember reports whether an admission names a grant for a member.
func (j *judge) admitsMember(admit int) bool {
	a, _ := admission(j.nodes[admit].rec.Body)
	g, known := j.index[a.Grant]
	return known && j.nodes[admit].past.has(g) && j.nodes[g].rec.Kind == KindMemberGrant
}

// findRanks finds the members, including removed ones.
func (s *Snapshot) findRanks() {
	s.members = map[crdt.MachineID]crdt.Heads{}
	for m, d := range s.judge.demotions {
		s.members[m] = nil // of a machine that never was a manager, logs may have different first ones
		if admittedAsManager(s.judge, m, s.judge.limit) {
			s.members[m] = s.judge.nodes[d].rec.Body.(Demote).Cut
		}
	}
	for m, admissions := range s.judge.admits {
		if slices.ContainsFunc(admissions, s.judge.admitsMember) && !admittedAsManager(s.judge, m, s.judge.limit) {
			s.members[m] = nil
		}
	}
}

// HasRanks reports whether the cluster has ever had a machine with the rank member, or a grant for one. Programs that know no ranks
// must not belong to such a cluster.
func (s *Snapshot) HasRanks() bool { return len(s.judge.demotions) > 0 || s.judge.memberGrants }

// IsManager reports whether a machine belongs to the cluster, with the rank manager.
func (s *Snapshot) IsManager(id crdt.MachineID) bool {
	m, ok := s.ByID(id)
	return ok && !m.Removed && !m.Member
}

// Managers returns the machines of [Snapshot.Members] that have the rank manager.
func (s *Snapshot) Managers() []Machine {
	return slices.DeleteFunc(s.Members(), func(m Machine) bool { return m.Member })
}

// RefuseLastManager returns an error if the removal of a machine would leave only members.
func (s *Snapshot) RefuseLastManager(id crdt.MachineID) *api.Error {
	if managers := s.Managers(); len(managers) == 1 && managers[0].ID == id && len(s.Members()) > 1 {
		return api.Errorf(api.Invalid, "%s is the cluster's last manager; add another manager, or remove the members first", managers[0].Name)
	}
	return nil
}

// FormerLogs returns the ends of the logs that a demoted machine wrote as a manager. It is empty for all other machines, and must
// not be modified.
func (s *Snapshot) FormerLogs(id crdt.MachineID) crdt.Heads { return s.members[id] }

// CompactedAsManager reports whether the demotion of a machine lists a statement, given by its hash.
func (s *Snapshot) CompactedAsManager(id crdt.MachineID, statement crdt.ID) bool {
	d, demoted := s.judge.demotions[id]
	return demoted && admittedAsManager(s.judge, id, s.judge.limit) &&
		slices.Contains(s.judge.nodes[d].rec.Body.(Demote).Compacted, statement)
}

// ByMember reports whether an entry has only a member's authority. Like [Log.Permits], it depends only on the place and the set of
// records, and [Snapshot.Standing] changes whenever it does.
func (s *Snapshot) ByMember(at crdt.Place) bool {
	cut, isMember := s.members[at.Machine]
	return isMember && !within(cut, at)
}

// within reports whether a place lies inside a cut.
func within(cut crdt.Heads, at crdt.Place) bool {
	end, listed := cut[at.Actor]
	return listed && (at.Seq < end.Seq || at.Head == end)
}

// RemovedMemberAfterVoters reports whether a machine with the rank member was removed after the current voter set began.
func RemovedMemberAfterVoters(s *Snapshot) bool {
	return slices.ContainsFunc(s.machines, func(m Machine) bool {
		return m.Member && m.Removed && !removedWithin(s, m.ID, s.judge.nodes[s.votersRecord].past)
	})
}
