package portrelay

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
)

// holdOff is how long a port stays closed after another program has had it. That program may only be restarting.
const holdOff = time.Minute

var localhost = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// claim is the wish of a pod for a port at 127.0.0.1.
type claim struct {
	pod   api.Key
	owner string // the pods of one owner stand in for each other
	port  uint16
	to    netip.AddrPort
	only  string // the protocol, or "" for both
	// takenBy describes who has the port instead, once the claim is refused.
	takenBy string
}

// claimsOf returns the claims of some pods, first those of the pods that serve best.
func claimsOf(pods []*lifecycle.Object, kept map[api.Key]exemption.Ports, directory *service.Directory) (claims []claim) {
	ranks := map[api.Key]service.Rank{}
	for _, o := range pods {
		for _, p := range pod.LoopbackPorts(o.Fields) {
			if entry, _ := directory.Pod(o.Key); entry.Address.IsValid() {
				ranks[o.Key] = directory.Rank(entry)
				claims = append(claims, claim{
					pod: o.Key, owner: pod.Owner(o), port: p.Host, to: netip.AddrPortFrom(entry.Address, p.Pod),
					only: kept[o.Key].Only(pod.ProtocolsOf(o.Fields), p.Host),
				})
			}
		}
	}
	slices.SortStableFunc(claims, func(a, b claim) int { return cmp.Or(cmp.Compare(ranks[a.pod], ranks[b.pod]), a.pod.Compare(b.pod)) })
	return claims
}

// loopback decides who gets the ports at 127.0.0.1. The zero value is ready for use.
type loopback struct {
	granted map[uint16]claim
	// busy holds when another program was last seen on each claimed port.
	busy map[uint16]time.Time
}

// decide grants claims, and returns those that it refuses.
func (l *loopback) decide(claims []claim, listeners []linux.Listener, reserved map[uint16]bool, now time.Time) (refused []claim) {
	granted, busy := map[uint16]claim{}, map[uint16]time.Time{}
	for _, c := range claims {
		busy[c.port] = l.busy[c.port]
		if l.isForeign(c.port, listeners) && !reserved[c.port] {
			busy[c.port] = now
		}

		switch {
		case reserved[c.port]:
			c.takenBy = "the cluster, its sites or a host port"
		case now.Sub(busy[c.port]) < holdOff:
			c.takenBy = "another program"
		case l.winner(c.port, claims) != c.owner:
			c.takenBy = "another pod"
		}

		if c.takenBy != "" {
			refused = append(refused, c)
		} else {
			granted[c.port] = cmp.Or(granted[c.port], c)
		}
	}
	l.granted, l.busy = granted, busy
	return refused
}

// isForeign reports whether clients of a port at 127.0.0.1 reach something else than a relay of this package.
func (l *loopback) isForeign(port uint16, listeners []linux.Listener) bool {
	_, ours := l.granted[port]
	return !ours && slices.ContainsFunc(listeners, func(other linux.Listener) bool {
		return other.At.Port() == port && (other.At.Addr() == localhost || other.At.Addr().IsUnspecified())
	})
}

// winner returns the owner that gets a claimed port: the one that has it, or else the first. It returns "" if that would mean a choice
// between namespaces, since one could then take the clients of the other when the peer restarts.
func (l *loopback) winner(port uint16, claims []claim) string {
	rivals := slices.DeleteFunc(slices.Clone(claims), func(c claim) bool { return c.port != port })
	switch {
	case slices.ContainsFunc(rivals, func(c claim) bool { return c.owner == l.granted[port].owner }):
		return l.granted[port].owner
	case slices.ContainsFunc(rivals, func(c claim) bool { return c.pod.Namespace != rivals[0].pod.Namespace }):
		return ""
	}
	return rivals[0].owner
}

// loopbackLinks decides the claims, and returns the links of those that are granted.
func (r *Relays) loopbackLinks(claims []claim, listeners []linux.Listener) (links []link) {
	reserved := map[uint16]bool{}
	for _, c := range claims { // without the lock, since the answer may wait for the core, which calls [Relays.Warn]
		reserved[c.port] = r.cfg.Reserved(c.port)
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	refused := r.loopback.decide(claims, listeners, reserved, time.Now())
	if !slices.Equal(refused, r.refused) {
		r.refused = refused
		syncs.Signal(r.changed)
	}

	for _, c := range r.loopback.granted {
		for _, protocol := range (netstack.HostPort{Only: c.only}).Protocols() {
			links = append(links, link{protocol: protocol, at: netip.AddrPortFrom(localhost, c.port), to: c.to})
		}
	}
	return links
}
