package gossip

import (
	"net/netip"
	"slices"

	"starling.dev/starling/crdt"
)

// maxFronts is the number of machines that [Fronts] returns at most.
const maxFronts = 2

// Fronts returns a few other machines that all places can dial, if some machine is behind a NAT. All machines choose the same ones,
// and should stay connected to them: a carrier must be connected with both ends, and a [View] of a large cluster may have none.
// Managers come first, since a mere member may refuse to carry.
func Fronts(m *Membership, isManager func(crdt.MachineID) bool) []Member {
	m.mu.Lock()
	self := Member{Addr: m.where, Seen: m.outside.Addr, Dialable: m.outside.Dialable, Also: m.also}
	m.mu.Unlock()

	// An address may be public and still behind a firewall, or a lie.
	undialable := func(other Member) bool { return m.cfg.Paths != nil && m.cfg.Paths.routes.to(other.ID).undialable }
	var managers, members []Member
	for _, other := range m.Members() {
		if isManager(other.ID) {
			managers = append(managers, other)
		} else {
			members = append(members, other)
		}
	}
	return frontsAmong(self, append(managers, members...), undialable)
}

func frontsAmong(self Member, others []Member, undialable func(Member) bool) (fronts []Member) {
	others = slices.DeleteFunc(others, func(m Member) bool { return !m.Alive })
	if !self.behindNAT() && !slices.ContainsFunc(others, Member.behindNAT) {
		return nil
	}

	for _, m := range others {
		if len(fronts) < maxFronts && m.Public().IsValid() && !undialable(m) {
			fronts = append(fronts, m)
		}
	}
	return fronts
}

// Public returns the address at which other places can probably dial the member. It is invalid if there is none.
func (m Member) Public() netip.Addr {
	switch {
	case m.Dialable:
		return m.Seen
	case isPublic(m.Addr.Addr()):
		return m.Addr.Addr()
	}
	return m.Also.V4 // an IPv6 address says little, since machines at home have one too
}

func (m Member) behindNAT() bool { return m.Seen.IsValid() && !m.Public().IsValid() }

// Elsewhere reports whether a member is behind the NAT of another place. An answer from its address then says nothing about it.
func Elsewhere(m *Membership, member Member) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return member.behindNAT() && member.Seen != m.outside.Addr
}
