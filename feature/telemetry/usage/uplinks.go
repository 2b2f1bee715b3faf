package usage

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"starling.dev/starling/netstack"
)

// uplinkEvery is how often the meter asks which link has the default route.
const uplinkEvery = 5 * time.Minute

// uplinks counts the traffic of the link with the default route, and of the link with the advertised address.
type uplinks struct {
	defaultLink func() (string, error)
	address     func() *netip.Addr
	linkWith    func(a netip.Addr, beside string) (name string, found bool)

	public, private countedLink // private has no name unless it adds traffic to that of public
	askedAt         time.Time
	advertised      netip.Addr // the address for which private was chosen
	found           bool       // whether a link had that address
	total           Link       // never falls, whichever links count
}

// countedLink is a link with its counters at the last reading.
type countedLink struct {
	name string
	last Link
	read bool // false until there is a reading of this link
}

// count returns the total, given the present counters of all links.
func (u *uplinks) count(now time.Time, links map[string]Link) Link {
	u.choose(now)
	for _, l := range []*countedLink{&u.public, &u.private} {
		counters, exists := links[l.name]
		if !exists {
			continue
		}
		if l.read {
			more := counters.Since(l.last)
			u.total = Link{u.total.Received + more.Received, u.total.Sent + more.Sent}
		}
		l.last, l.read = counters, true
	}
	return u.total
}

// choose updates which links count. It looks for the advertised address only after a change, or while no link has it.
func (u *uplinks) choose(now time.Time) {
	again := false
	if u.public.name == "" || now.Sub(u.askedAt) > uplinkEvery {
		name, _ := u.defaultLink() // a machine without one has no traffic to count
		again = name != u.public.name || (name != "" && !u.found)
		u.public.rename(name)
		u.askedAt = now
	}

	if a := u.address(); a != nil && (again || *a != u.advertised) {
		name, found := u.linkWith(*a, u.public.name)
		u.private.rename(name)
		u.advertised, u.found = *a, found
	}
}

func (l *countedLink) rename(name string) {
	if name != l.name {
		*l = countedLink{name: name}
	}
}

// linkWith finds the link that has an address. The name is empty if its traffic would count twice beside that of another link:
// if it is that link, a tunnel, or a VLAN on it.
func linkWith(a netip.Addr, beside string) (name string, found bool) {
	links, _ := net.Interfaces() // the caller tries again
	for _, l := range links {
		if netstack.IsOurLink(l.Name) || !hasAddress(l, a) {
			continue
		}
		if l.Name == beside || l.Flags&(net.FlagLoopback|net.FlagPointToPoint) != 0 || isOnTop(l.Name, beside) || isOnTop(beside, l.Name) {
			return "", true
		}
		return l.Name, true
	}
	return "", false
}

func hasAddress(l net.Interface, a netip.Addr) bool {
	list, _ := l.Addrs() // the link may have just disappeared
	return slices.ContainsFunc(list, func(own net.Addr) bool {
		p, err := netip.ParsePrefix(own.String())
		return err == nil && p.Addr() == a.Unmap()
	})
}

// isOnTop reports whether one link sends its packets through another.
func isOnTop(upper, lower string) bool {
	_, err := os.Lstat("/sys/class/net/" + upper + "/lower_" + lower)
	return err == nil
}
