package gossip

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/hashicorp/memberlist"
)

// delegate receives memberlist's events. memberlist holds a lock during these calls, so no
// method blocks. Only membership's own messages are exchanged.
type delegate struct{ m *Membership }

// NodeMeta returns the metadata that this machine advertises.
func (d delegate) NodeMeta(int) []byte {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.cfg.Self.meta(d.m.where, d.m.outside, d.m.also)
}

// NotifyMsg ignores messages.
func (delegate) NotifyMsg([]byte) {}

// GetBroadcasts returns no messages.
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState returns no state.
func (delegate) LocalState(bool) []byte { return nil }

// MergeRemoteState ignores states.
func (delegate) MergeRemoteState([]byte, bool) {}

// NotifyAlive rejects machines that don't belong to the cluster. It remembers their
// addresses for a while, since such a machine may have been admitted a moment ago. It also
// rejects any address but the machine's stand-in, because memberlist would keep it.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	member, err := parseMember(n.Name, n.Meta)
	switch {
	case err != nil:
		return err
	case member.ID == d.m.cfg.Self.ID:
		return nil
	case standIn(member.ID).Addr() != addrFrom(n.Addr) || n.Port != standInPort:
		return fmt.Errorf("%s has the address %s", member.ID, n.Address())
	case !speaksOurVersions(n):
		return fmt.Errorf("%s speaks other versions of memberlist's protocols", member.ID)
	case !d.m.cfg.Admitted(member.ID):
		d.m.table.meet(member)
		return fmt.Errorf("%s does not belong to the cluster", member.ID)
	}
	return nil
}

// speaksOurVersions reports whether a machine uses the same versions as all peers do: memberlist's default, and 0 for the delegate.
// With one that doesn't in its list, memberlist would refuse every exchange of state, also between the others.
func speaksOurVersions(n *memberlist.Node) bool {
	const ours = memberlist.ProtocolVersion2Compatible
	return n.PMin <= ours && n.PCur == ours && n.PMax >= ours && n.DMin == 0 && n.DCur == 0
}

// NotifyJoin records a machine that is alive.
func (d delegate) NotifyJoin(n *memberlist.Node) { d.report(n, true) }

// NotifyUpdate records a machine's new address or name.
func (d delegate) NotifyUpdate(n *memberlist.Node) { d.report(n, true) }

// NotifyLeave records a machine that fell silent.
func (d delegate) NotifyLeave(n *memberlist.Node) {
	d.m.trips.forget(n.Name)
	d.report(n, false)
}

func (d delegate) report(n *memberlist.Node, alive bool) {
	if member, err := parseMember(n.Name, n.Meta); err == nil && d.m.cfg.Admitted(member.ID) {
		d.m.table.report(member, alive)
	}
}

func addrFrom(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip) // the zero address matches no machine
	return a
}
