package records

import (
	"net/netip"
	"slices"
	"time"
)

// Goal is the desired state of a host.
type Goal struct {
	Addresses []netip.Addr
	// Adopt lists the addresses of foreign records that become the cluster's.
	Adopt []netip.Addr
	TTL   time.Duration
}

// State is what a provider has for a host.
type State struct {
	// Alias is the target of the host's CNAME record, or "".
	Alias   string
	Records []Record

	host, zone string // without a dot at the end
	claims     []claim
}

// Record is an A or AAAA record.
type Record struct {
	Address netip.Addr
	// TTL is zero if the record is proxied, since visitors then get the proxy's addresses.
	TTL time.Duration

	id      string // at Cloudflare, as is proxied
	proxied bool
}

// change is one transaction. It adds and removes by address.
type change struct {
	add, remove    []netip.Addr
	claim, release []netip.Addr
	// retime lists the existing records that get the TTL.
	retime []netip.Addr
	ttl    time.Duration
}

func (c change) isEmpty() bool {
	return len(c.add)+len(c.remove)+len(c.claim)+len(c.release)+len(c.retime) == 0
}

// longestTTL returns that of the records of a state that the change retimes or removes.
func (c change) longestTTL(s State) (longest time.Duration) {
	for _, r := range s.Records {
		if slices.Contains(c.retime, r.Address) || slices.Contains(c.remove, r.Address) {
			longest = max(longest, r.TTL)
		}
	}
	return longest
}

// IsRead reports whether a provider has returned the state.
func (s State) IsRead() bool { return s.host != "" }

func (s State) has(a netip.Addr) bool {
	return slices.ContainsFunc(s.Records, func(r Record) bool { return r.Address == a })
}

func (s State) isClaimed(a netip.Addr) bool {
	return slices.ContainsFunc(s.claims, func(c claim) bool { return c.address == a })
}

// Foreign returns the addresses of the records that the cluster neither owns nor may adopt.
func (s State) Foreign(g Goal) (list []netip.Addr) {
	for _, r := range s.Records {
		if !s.isClaimed(r.Address) && !slices.Contains(g.Adopt, r.Address) {
			list = append(list, r.Address)
		}
	}
	return list
}

// grow returns the change that adopts records, and adds the missing ones. A host that has only foreign records gets none: that
// would take a part of its visitors from a server which may be meant to have them.
func grow(s State, g Goal) change {
	c, foreign := change{ttl: g.TTL}, s.Foreign(g)
	if s.Alias != "" || (len(foreign) > 0 && len(foreign) == len(s.Records)) {
		return c
	}

	for _, r := range s.Records {
		if slices.Contains(g.Adopt, r.Address) && !s.isClaimed(r.Address) {
			c.claim = append(c.claim, r.Address)
		}
		if r.TTL != g.TTL && !r.proxied && len(foreign) == 0 { // the records of a family share their TTL
			c.retime = append(c.retime, r.Address)
		}
	}

	for _, a := range g.Addresses {
		if s.has(a) {
			continue
		}
		c.add = append(c.add, a)
		if !s.isClaimed(a) {
			c.claim = append(c.claim, a)
		}
	}
	return c
}

// swap returns the change that puts missing records in the place of unwanted ones, one for one, so it needs no room in the zone. A
// records come first, and only they replace A records: see [shrink].
func swap(s State, g Goal) change {
	var unwanted []netip.Addr
	for _, r := range s.Records {
		isOurs := s.isClaimed(r.Address) || slices.Contains(g.Adopt, r.Address)
		if isOurs && !slices.Contains(g.Addresses, r.Address) {
			unwanted = append(unwanted, r.Address)
		}
	}
	slices.SortFunc(unwanted, netip.Addr.Compare)

	c := change{ttl: g.TTL}
	for _, a := range slices.SortedFunc(slices.Values(grow(s, g).add), netip.Addr.Compare) {
		i := slices.IndexFunc(unwanted, func(old netip.Addr) bool { return a.Is4() || old.Is6() })
		if i < 0 {
			break
		}

		c.add = append(c.add, a)
		if !s.isClaimed(a) {
			c.claim = append(c.claim, a)
		}
		c.remove = append(c.remove, unwanted[i])
		c.release = append(c.release, unwanted[i])
		unwanted = slices.Delete(unwanted, i, i+1)
	}
	return c
}

// shrink returns the change that removes the cluster's unwanted records, as far as wanted ones exist in their place.
//
// Only an A record replaces an A record, since many clients lack IPv6. It also replaces an AAAA record: clients try those
// first, so a dead one delays them, and keeps DNS64 from leading them to the A record.
func shrink(s State, g Goal) change {
	present := slices.DeleteFunc(slices.Clone(g.Addresses), func(a netip.Addr) bool { return !s.has(a) })
	hasIPv4 := slices.ContainsFunc(present, netip.Addr.Is4)

	c := change{ttl: g.TTL}
	for _, owned := range s.claims {
		a := owned.address
		isReplaced := hasIPv4 || (a.Is6() && len(present) > 0)
		switch {
		case slices.Contains(g.Addresses, a) || slices.Contains(c.release, a):
		case !s.has(a):
			c.release = append(c.release, a)
		case isReplaced:
			c.remove = append(c.remove, a)
			c.release = append(c.release, a)
		}
	}
	return c
}
