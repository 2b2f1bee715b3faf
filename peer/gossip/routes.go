package gossip

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/crdt"
)

// route is what this machine has learned from its dials of another.
type route struct {
	// address is where a direct dial last found the machine, as host:port. It is empty if none has.
	address string
	// advertised is the first address that Lookup returned for that dial. If it has changed since, the machine has moved.
	advertised string
	// proved means that a dial has found the machine at the advertised address, too.
	proved bool
	// indirect means that another way was faster since then. That may have been chance, such as a lost packet.
	indirect bool
	// undialable means that a direct dial has failed since then, too. Invariant: it implies indirect.
	undialable bool
	// detoured is when another way last worked.
	detoured time.Time
	// stalled is when a direct handshake last timed out. It is zero if one has worked since.
	stalled time.Time
}

// host returns the IP address in address. It is invalid if there is none.
func (r route) host() netip.Addr {
	at, _ := netip.ParseAddrPort(r.address)
	return at.Addr().Unmap()
}

// order returns the addresses to dial, given those from Lookup, and the first of these. The last one that worked is always among
// them, because Lookup may return a forged hint, and it comes first unless the machine has moved. An advertised address that has
// worked stays first, or one lost packet would move all connections to a public address permanently.
func (r route) order(hints []string) (addresses []string, advertised string) {
	if len(hints) > 0 {
		advertised = hints[0]
	}
	if r.address == "" || r.address == advertised {
		return hints, advertised
	}

	others := slices.DeleteFunc(slices.Clone(hints), func(hint string) bool { return hint == r.address })
	if (advertised == r.advertised && !r.proved) || len(others) == 0 {
		return slices.Insert(others, 0, r.address), advertised
	}
	return slices.Insert(others, 1, r.address), advertised
}

// forgetDetours keeps only what direct dials have found.
func (r *route) forgetDetours() {
	*r = route{address: r.address, advertised: r.advertised, proved: r.proved}
}

// found records a direct dial that has worked.
func (r *route) found(address, advertised string) {
	proved := address == advertised || (r.proved && r.advertised == advertised)
	*r = route{address: address, advertised: advertised, proved: proved, detoured: r.detoured}
}

// routes holds a route for each machine that was reached. The zero value is ready for use.
type routes struct {
	mu sync.Mutex
	of map[crdt.MachineID]route
}

func (r *routes) to(id crdt.MachineID) route {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.of[id]
}

// update changes a route, and returns its state before.
func (r *routes) update(id crdt.MachineID, change func(*route)) (before route) {
	r.mu.Lock()
	defer r.mu.Unlock()

	before = r.of[id]
	after := before
	change(&after)
	if r.of == nil {
		r.of = map[crdt.MachineID]route{}
	}
	r.of[id] = after
	return before
}

// indirect returns the machines that were last reached by another way than the direct one.
func (r *routes) indirect() []crdt.MachineID {
	return r.where(func(r route) bool { return r.indirect })
}

// where returns the machines whose routes match.
func (r *routes) where(matches func(route) bool) (ids []crdt.MachineID) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for id, route := range r.of {
		if matches(route) {
			ids = append(ids, id)
		}
	}
	return ids
}
