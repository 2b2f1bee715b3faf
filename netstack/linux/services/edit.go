package services

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/google/nftables"

	"starling.dev/starling/netstack/service"
)

// class determines how an endpoint is chosen: from how many, and whether by the client's address.
type class struct {
	size     uint32
	affinity bool
}

func classOf(f service.Forward) class { return class{uint32(len(f.Endpoints)), f.Affinity} }

// slot is the key of an endpoint: a service's port and the endpoint's number.
type slot struct {
	service.Where
	number uint32
}

// content is the content of the kernel's table.
type content struct {
	// members holds the classes of each port. A port has one class, except during a change.
	members   map[service.Where][]class
	endpoints map[slot]netip.AddrPort
	classes   []class // in the order of their rules
	numbers   uint32  // number of endpoint maps
	local     map[netip.Addr]struct{}
	external  map[netip.Addr]struct{}
	sources   map[netip.Addr]netip.Addr // of elsewhereEdit
}

func newContent() *content {
	return &content{
		members: map[service.Where][]class{}, endpoints: map[slot]netip.AddrPort{}, local: map[netip.Addr]struct{}{},
		external: map[netip.Addr]struct{}{},
	}
}

// edit is one step of a change. It removes and adds elements.
type edit interface {
	cost() int
	write(conn *nftables.Conn, have *content) error
	note(have *content)
}

// cut returns how many edits fit into one transaction, at least one.
func cut(edits []edit) int {
	sum := 0
	for i, e := range edits {
		if sum += e.cost(); sum > chunk && i > 0 {
			return i
		}
	}
	return len(edits)
}

// unwanted returns the ports that the kernel forwards but want does not contain.
func (c *content) unwanted(want []service.Forward) []service.Where {
	wanted := make(map[service.Where]int, len(want))
	for _, f := range want {
		wanted[f.Where] = len(f.Endpoints)
	}
	found := map[service.Where]struct{}{}
	for w := range c.members {
		if _, ok := wanted[w]; !ok {
			found[w] = struct{}{}
		}
	}
	for s := range c.endpoints {
		if _, ok := wanted[s.Where]; !ok {
			found[s.Where] = struct{}{}
		}
	}
	return slices.Collect(maps.Keys(found))
}

// diff returns the edits that apply the forwards in set and remove the ports in gone. There are
// three steps: set all endpoints and join the classes that reach them; leave old classes; remove
// endpoints that no class reaches any more.
//
// Each step is its own transaction, because a packet may have passed some rules before a
// transaction and others after it. So a packet never finds a class without its endpoint, and never
// a port without a class. A new service takes one transaction.
func (c *content) diff(set []service.Forward, gone []service.Where) []edit {
	var steps [3][]edit
	for _, f := range set {
		f.Endpoints = c.arrange(f)
		now := classOf(f)
		e := forwardEdit{forward: f, join: !slices.Contains(c.members[f.Where], now)}
		for i, to := range f.Endpoints {
			if have, ok := c.endpoints[slot{f.Where, uint32(i)}]; !ok || have != to {
				e.slots = append(e.slots, uint32(i))
			}
		}
		if e.join || len(e.slots) > 0 {
			steps[0] = append(steps[0], e)
		}
		for _, old := range c.members[f.Where] {
			if old != now {
				steps[1] = append(steps[1], leaveEdit{f.Where, old})
			}
		}
		steps[2] = appendTrim(steps[2], c, f.Where, now.size)
	}
	for _, w := range gone {
		for _, old := range c.members[w] {
			steps[1] = append(steps[1], leaveEdit{w, old})
		}
		steps[2] = appendTrim(steps[2], c, w, 0)
	}
	return inTurn(steps[:])
}

// arrange returns the endpoints of a forward in the order that changes the fewest slots. With affinity it keeps the given order,
// so that all machines choose the same endpoint for a client.
func (c *content) arrange(f service.Forward) []netip.AddrPort {
	if f.Affinity {
		return f.Endpoints
	}

	unplaced := map[netip.AddrPort]int{}
	for _, to := range f.Endpoints {
		unplaced[to]++
	}

	arranged := make([]netip.AddrPort, len(f.Endpoints))
	var free []int
	for i := range arranged {
		if to, ok := c.endpoints[slot{f.Where, uint32(i)}]; ok && unplaced[to] > 0 {
			arranged[i] = to
			unplaced[to]--
		} else {
			free = append(free, i)
		}
	}

	for _, to := range f.Endpoints {
		if unplaced[to] > 0 {
			arranged[free[0]], free = to, free[1:]
			unplaced[to]--
		}
	}
	return arranged
}

// inTurn concatenates steps, with a barrier between those that are not empty.
func inTurn(steps [][]edit) (all []edit) {
	for _, s := range steps {
		if len(s) > 0 && len(all) > 0 {
			all = append(all, barrier{})
		}
		all = append(all, s...)
	}
	return all
}

// appendTrim adds an edit that removes a port's slots from a number on.
func appendTrim(edits []edit, c *content, w service.Where, from uint32) []edit {
	e := trimEdit{where: w, from: from, to: from}
	for {
		if _, ok := c.endpoints[slot{w, e.to}]; !ok {
			break
		}
		e.to++
	}
	if e.to == e.from {
		return edits
	}
	return append(edits, e)
}

func (c *content) diffLocal(pods []netip.Addr) []edit {
	return diffSet(localEdit{set: hairpinSet(), element: hairpin, have: c.local}, pods)
}

func (c *content) diffExternal(sources map[netip.Addr]netip.Addr) []edit {
	list := slices.Collect(maps.Keys(sources))
	edits := diffSet(localEdit{set: externalSet(), element: externalElement, have: c.external}, list)
	if maps.Equal(sources, c.sources) {
		return edits
	}
	return append(edits, elsewhereEdit{sources})
}

func diffSet(e localEdit, want []netip.Addr) []edit {
	wanted := make(map[netip.Addr]struct{}, len(want))
	for _, a := range want {
		wanted[a] = struct{}{}
		if _, ok := e.have[a]; !ok {
			e.add = append(e.add, a)
		}
	}
	for a := range e.have {
		if _, ok := wanted[a]; !ok {
			e.drop = append(e.drop, a)
		}
	}
	if len(e.add)+len(e.drop) == 0 {
		return nil
	}
	return []edit{e}
}

// barrier ends a transaction.
type barrier struct{}

func (barrier) cost() int                            { return chunk + 1 }
func (barrier) write(*nftables.Conn, *content) error { return nil }
func (barrier) note(*content)                        {}
