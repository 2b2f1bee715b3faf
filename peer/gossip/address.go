package gossip

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"starling.dev/starling/internal/claims"
)

// addresses reads this machine's addresses and routes. It is an interface so that
// tests can move a machine.
type addresses interface {
	// Own lists the machine's addresses, those of tunnels last. Other machines may not know a tunnel.
	Own() ([]netip.Addr, error)
	// Towards returns the source address of packets to a target.
	Towards(target netip.Addr) (netip.Addr, error)
	// Internal returns the addresses that the peer has given to this machine itself. Other machines can't find it there.
	Internal() prefixes
}

type prefixes []netip.Prefix

func (list prefixes) contain(a netip.Addr) bool {
	return slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Contains(a) })
}

// hostAddresses reads the kernel's addresses. overlay is the prefix of the cluster's pods, or zero.
type hostAddresses struct{ overlay netip.Prefix }

// Internal returns the overlay, the address at which pods reach their machine, and those of the NAT64's link.
func (h hostAddresses) Internal() prefixes {
	list := prefixes{h.overlay, netip.MustParsePrefix(claims.MachineIPv4 + "/32")}
	if link, err := net.InterfaceByName(claims.TranslatorLink); err == nil {
		addrs, _ := link.Addrs() // the interface may have just disappeared
		for _, a := range plainAddrs(addrs) {
			list = append(list, netip.PrefixFrom(a, a.BitLen()))
		}
	}
	return list
}

// Own lists the addresses of all interfaces, tunnels last. It omits the peer's own address
// on the loopback interface, to which others have a route only once they know this machine.
func (hostAddresses) Own() ([]netip.Addr, error) {
	links, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list the machine's interfaces: %w", err)
	}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list the machine's addresses: %w", err)
	}

	// Each call of Addrs reads all addresses of the machine, and each pod has an interface. So only the exceptions are asked.
	own := plainAddrs(all)
	var tunnels []netip.Addr
	for _, link := range links {
		if link.Flags&(net.FlagPointToPoint|net.FlagLoopback) == 0 {
			continue
		}
		list, _ := link.Addrs() // the interface may have just disappeared
		for _, a := range plainAddrs(list) {
			at := slices.Index(own, a)
			if at < 0 || a.IsLoopback() {
				continue
			}
			own = slices.Delete(own, at, at+1)
			if link.Flags&net.FlagLoopback == 0 {
				tunnels = append(tunnels, a)
			}
		}
	}
	slices.SortFunc(own, netip.Addr.Compare)
	slices.SortFunc(tunnels, netip.Addr.Compare)
	return append(own, tunnels...), nil
}

func plainAddrs(list []net.Addr) (addrs []netip.Addr) {
	for _, a := range list {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			addrs = append(addrs, p.Addr().Unmap())
		}
	}
	return addrs
}

// Towards finds the route by connecting a UDP socket, which sends nothing.
func (hostAddresses) Towards(target netip.Addr) (netip.Addr, error) {
	c, err := net.Dial("udp", netip.AddrPortFrom(target, 9).String())
	if err != nil {
		return netip.Addr{}, fmt.Errorf("find the source address towards %s: %w", target, err)
	}
	defer c.Close()
	return addrOf(c.LocalAddr()), nil
}

// advertised chooses the address that this machine advertises. In order of preference, it
// is the configured address, the bound address if that is a single one, an address that
// leads to or from another machine, or the source address of the default route. The last
// one is only a guess. A chosen address stays as long as the machine has it, so that the
// choice doesn't flap between equally good interfaces. The stand-in for a proven address that the
// machine has lost stays only until that returns. If it is the default route's, it also goes once it leads to no other machine.
type advertised struct {
	fixed netip.Addr
	host  addresses

	mu     sync.Mutex
	addr   netip.Addr
	proven bool // Invariant: a proven address led to or from another machine.
	// lost holds the last few proven addresses that the machine has lost and not got back, the earliest first.
	lost []netip.Addr
	// listed holds the machine's own addresses when they were last listed.
	listed []netip.Addr
}

func newAdvertised(configured, bound netip.Addr, host addresses) *advertised {
	a := &advertised{host: host, fixed: configured.Unmap()}
	if !configured.IsValid() && bound.IsValid() && !bound.IsUnspecified() {
		a.fixed = bound.Unmap()
	}
	a.addr = a.fixed
	return a
}

// current returns the address to advertise. It may be invalid before the first choose.
func (a *advertised) current() netip.Addr {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.addr
}

// candidates returns the addresses at which a newcomer may reach this machine, the
// advertised one first. A configured address is the only candidate. Otherwise all other
// addresses follow, since the advertised one may lead nowhere: virtual machines behind NAT
// have the same address on their first interface.
func (a *advertised) candidates() ([]netip.Addr, error) {
	current := a.current()
	if a.fixed.IsValid() {
		return []netip.Addr{current}, nil
	}
	own, err := a.host.Own()
	if err != nil {
		return nil, err
	}
	list, internal := []netip.Addr{current}, a.host.Internal()
	for _, o := range own {
		if usable(o) && !o.IsLoopback() && o != current && !internal.contain(o) {
			list = append(list, o)
		}
	}
	return list, nil
}

// reached records the local address at which another machine reached this one. If several
// networks lead to this machine, that address is better than a guess.
func (a *advertised) reached(local, remote netip.Addr) (changed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fixed.IsValid() || a.proven || !usable(local) || local == remote {
		return false
	}
	if local.IsLoopback() && !a.addr.IsLoopback() && a.addr.IsValid() {
		return false
	}
	if a.host.Internal().contain(local) {
		return false
	}
	changed = a.addr != local
	a.addr, a.proven = local, true
	return changed
}

// choose picks a new address if none is chosen, if the machine lost the chosen one, or if
// that one was a guess. Targets are addresses of other machines.
func (a *advertised) choose(targets []netip.Addr) (changed bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := slices.IndexFunc(a.lost, a.isHere); i >= 0 {
		changed = a.addr != a.lost[i]
		a.addr, a.proven, a.lost = a.lost[i], true, a.lost[:i]
		return changed, nil
	}

	isStale := len(a.lost) > 0 && len(targets) > 0 && a.leadsToAny([]netip.Addr{anywhere4, anywhere6}) && !a.leadsToAny(targets)
	if a.fixed.IsValid() || (!isStale && a.settled(targets)) {
		return false, nil
	}
	own, err := a.host.Own()
	if err != nil {
		return false, err
	}
	a.listed = own
	if a.proven && !isStale && slices.Contains(own, a.addr) {
		return false, nil
	}
	addr, proven := a.pick(targets, own)
	if !addr.IsValid() {
		return false, fmt.Errorf("choose an address to advertise: the machine has none that other machines could reach; set one with --advertise")
	}
	if !proven && (slices.Contains(own, a.addr) || a.addr.IsValid() && addr.IsLoopback()) {
		return false, nil // a new guess is no better than the old one
	}
	changed = a.addr != addr
	if changed && a.proven && !slices.Contains(own, a.addr) {
		const most = 4
		a.lost = append(a.lost[max(len(a.lost)-most+1, 0):], a.addr)
	}
	a.addr, a.proven = addr, proven
	return changed, nil
}

// settled reports whether no target can prove a better address, and the chosen one still routes to this machine itself. That is far
// cheaper than a list of all interfaces, of which each pod has one.
func (a *advertised) settled(targets []netip.Addr) bool {
	if !a.proven && len(targets) > 0 || !slices.Contains(a.listed, a.addr) {
		return false
	}
	return a.isHere(a.addr)
}

// leadsToAny reports whether packets to one of the targets come from the chosen address.
func (a *advertised) leadsToAny(targets []netip.Addr) bool {
	return slices.ContainsFunc(targets, func(t netip.Addr) bool {
		src, err := a.host.Towards(t)
		return err == nil && src == a.addr
	})
}

// isHere reports whether an address routes to this machine itself.
func (a *advertised) isHere(addr netip.Addr) bool {
	src, err := a.host.Towards(addr)
	return err == nil && src == addr
}

func (a *advertised) pick(targets, own []netip.Addr) (addr netip.Addr, proven bool) {
	internal := a.host.Internal()
	fits := func(addr netip.Addr) bool { return usable(addr) && !internal.contain(addr) }
	for _, t := range targets {
		src, err := a.host.Towards(t)
		// A route to this machine itself proves nothing, unless all machines share the
		// loopback.
		if err == nil && fits(src) && (src != t || t.IsLoopback()) {
			return src, true
		}
	}
	for _, t := range []netip.Addr{anywhere4, anywhere6} {
		if src, err := a.host.Towards(t); err == nil && fits(src) && !src.IsLoopback() {
			return src, false
		}
	}
	own = slices.DeleteFunc(slices.Clone(own), func(o netip.Addr) bool { return !fits(o) })
	slices.SortStableFunc(own, func(x, y netip.Addr) int {
		if x.IsLoopback() == y.IsLoopback() {
			return 0
		}
		return map[bool]int{true: 1, false: -1}[x.IsLoopback()]
	})
	if len(own) == 0 {
		return netip.Addr{}, false
	}
	return own[0], false
}

// These documentation addresses (RFC 5737, RFC 3849) select the default route. Nothing is
// sent to them.
var (
	anywhere4 = netip.AddrFrom4([4]byte{192, 0, 2, 1})
	anywhere6 = netip.MustParseAddr("2001:db8::1")
)

func usable(a netip.Addr) bool {
	return a.IsValid() && !a.IsUnspecified() && !a.IsLinkLocalUnicast() && !a.IsMulticast()
}

// sharedSpace is the range of providers' NATs (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// translatorSpace holds the addresses that a machine uses inside for a NAT64 (RFC 7335).
var translatorSpace = netip.MustParsePrefix("192.0.0.0/24")

// isPublic reports whether an address means the same in every place.
func isPublic(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !a.IsPrivate() && !sharedSpace.Contains(a) && !translatorSpace.Contains(a)
}

// bindOrDefault fills in the missing parts of a listen address. The wildcard is 0.0.0.0: Go
// then also listens on IPv6 if the kernel supports it.
func bindOrDefault(bind netip.AddrPort, port uint16) netip.AddrPort {
	if bind.Addr().IsValid() {
		return bind
	}
	if bind.Port() != 0 {
		port = bind.Port()
	}
	return netip.AddrPortFrom(netip.IPv4Unspecified(), port)
}

// GuessAddress returns last if this machine still has that address, and otherwise the one that it would advertise
// before it knows other machines. The result is zero if other machines could reach none.
func GuessAddress(last netip.Addr) netip.Addr {
	a := advertised{host: hostAddresses{}, addr: last}
	if own, err := a.host.Own(); err == nil && !slices.Contains(own, last) {
		if a.addr, _ = a.pick(nil, own); a.addr.IsLoopback() {
			return netip.Addr{}
		}
	}
	return a.addr
}
