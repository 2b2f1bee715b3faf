package gossip

import (
	"cmp"
	"net/netip"
	"slices"

	"starling.dev/starling/crdt"
)

// maxFronts is the number of machines that [Fronts] returns at most.
const maxFronts = 2

// Fronts returns a few other machines that all places can dial, if some machine is behind a NAT or a firewall. All places choose the
// same ones, and should stay connected to them: a carrier must be connected with both ends, and a [View] of a large cluster may have none.
func Fronts(m *Membership, isManager func(crdt.MachineID) bool) []Member {
	return frontsAmong(m.self(), managersFirst(m.Members(), isManager), func(other Member) bool { return m.routeTo(other.ID).undialable })
}

// FrontAddrs returns where a newcomer from another place can probably dial a few other machines, one address for each IP family.
// Unlike [Fronts], it needs no sign of a NAT: this machine can't tell that a firewall is in front of it.
func FrontAddrs(m *Membership, isManager func(crdt.MachineID) bool) (addrs []netip.AddrPort) {
	undialable := func(other Member) bool { return m.routeTo(other.ID).undialable }
	for _, front := range bestFronts(m.self(), managersFirst(m.Members(), isManager), undialable) {
		found, _ := netip.ParseAddrPort(m.routeTo(front.ID).address)
		public := front.publicAddrs()
		public.add(found.Addr())
		hosts := public.list()
		if !isPublic(front.Public()) { // it was dialed through a NAT within a private network
			hosts = slices.Insert(hosts, 0, front.Public())
		}

		for _, host := range hosts {
			if host == found.Addr() {
				addrs = append(addrs, found) // a router may map the port
			} else {
				addrs = append(addrs, netip.AddrPortFrom(host, front.StreamPort))
			}
		}
	}
	return addrs
}

// self returns this machine's addresses, as others know them.
func (m *Membership) self() Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Member{Addr: m.where, Seen: m.outside.Addr, Dialable: m.outside.Dialable, Also: m.also}
}

func (m *Membership) routeTo(id crdt.MachineID) route {
	if m.cfg.Paths == nil {
		return route{}
	}
	return m.cfg.Paths.routes.to(id)
}

// managersFirst puts the managers before the mere members, which may refuse to carry.
func managersFirst(all []Member, isManager func(crdt.MachineID) bool) []Member {
	var managers, members []Member
	for _, other := range all {
		if isManager(other.ID) {
			managers = append(managers, other)
		} else {
			members = append(members, other)
		}
	}
	return append(managers, members...)
}

func frontsAmong(self Member, others []Member, undialable func(Member) bool) []Member {
	hidden := func(m Member) bool { return m.Alive && (m.behindNAT() || undialable(m)) }
	if !self.behindNAT() && !slices.ContainsFunc(others, hidden) {
		return nil
	}
	return bestFronts(self, others, undialable)
}

// bestFronts returns the first live machines with a public address. Such an address may still be behind a firewall, or a lie.
// A failed dial reveals that. Neighbours can be dialed even behind the firewall, so they come last.
func bestFronts(self Member, others []Member, undialable func(Member) bool) []Member {
	var outside, neighbours []Member
	for _, m := range others {
		switch {
		case !m.Alive || !m.Public().IsValid() || undialable(m):
		case self.sharesPrefix(m.Public()):
			neighbours = append(neighbours, m)
		default:
			outside = append(outside, m)
		}
	}

	fronts := append(outside, neighbours...)
	return fronts[:min(len(fronts), maxFronts)]
}

// The usual lengths of the prefixes of one place.
const placeBits4, placeBits6 = 24, 56

// sharesPrefix reports whether a public address seems to be in the member's own network.
func (m Member) sharesPrefix(a netip.Addr) bool {
	own := m.publicAddrs()
	return netip.PrefixFrom(own.V4, placeBits4).Contains(a) || netip.PrefixFrom(own.V6, placeBits6).Contains(a)
}

// publicAddrs returns the member's best public address of each IP family.
func (m Member) publicAddrs() (p PublicAddrs) {
	for _, a := range []netip.Addr{m.Public(), m.Addr.Addr(), m.Also.V4, m.Also.V6} {
		p.add(a)
	}
	return p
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

// PingAddr returns an address at which only a member itself would answer a ping, given the one at which a dial has last found it.
// It is invalid if there is none: a router may answer at the address of another place, and a machine here at its private one.
func PingAddr(m *Membership, member Member, dialed netip.Addr) netip.Addr {
	m.mu.Lock()
	defer m.mu.Unlock()
	to := cmp.Or(dialed, member.Addr.Addr())
	isOwn := dialed.IsValid() && slices.Contains([]netip.Addr{member.Addr.Addr(), member.Also.V4, member.Also.V6}, dialed)
	isFar := member.Seen.IsValid() && member.Seen != m.outside.Addr
	if (isFar && !isOwn) || to == member.Seen || to == m.where.Addr() {
		return netip.Addr{}
	}
	return to
}
