package services

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"

	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/service"
)

// resetEdit replaces the table with an empty one. It shares its transaction with the first forwards, so that a table
// of an earlier release is replaced without refusing a connection. A packet that passes during that transaction may miss the rules of
// both tables. So the new one drops the packets that it can't forward, so that clients try again, until a [refuseEdit] follows.
type resetEdit struct{ cfg Config }

func (resetEdit) cost() int { return 1 }

func (e resetEdit) write(conn *nftables.Conn, _ *content) error { return writeFixed(conn, e.cfg) }

func (resetEdit) note(*content) {}

// refuseEdit makes a new table refuse the packets that it can't forward.
type refuseEdit struct{ cfg Config }

func (refuseEdit) cost() int { return 1 }

func (e refuseEdit) write(conn *nftables.Conn, _ *content) error {
	writeInput(conn, e.cfg)
	return nil
}

func (refuseEdit) note(*content) {}

// forwardEdit applies one forward: the slots that differ, and its class if it is new.
type forwardEdit struct {
	forward service.Forward
	slots   []uint32
	join    bool
}

func (e forwardEdit) cost() int { return 2*len(e.slots) + 2 }

func (e forwardEdit) write(conn *nftables.Conn, have *content) error {
	f := e.forward
	if err := ensureClass(conn, classOf(f), have); err != nil {
		return err
	}
	for _, n := range e.slots {
		var drop []nftables.SetElement
		if old, ok := have.endpoints[slot{f.Where, n}]; ok {
			drop = []nftables.SetElement{endpointElement(f.Where, old)}
		}
		add := []nftables.SetElement{endpointElement(f.Where, f.Endpoints[n])}
		if err := nft.ChangeElements(conn, endpointsMap(n), add, drop); err != nil {
			return err
		}
	}
	if !e.join {
		return nil
	}
	return nft.ChangeElements(conn, classSet(classOf(f)), []nftables.SetElement{{Key: whereKey(f.Where)}}, nil)
}

func (e forwardEdit) note(have *content) {
	f := e.forward
	if e.join {
		have.members[f.Where] = append(have.members[f.Where], classOf(f))
	}
	for _, n := range e.slots {
		have.endpoints[slot{f.Where, n}] = f.Endpoints[n]
	}
}

// leaveEdit removes a port from a class. A port without a class is refused.
type leaveEdit struct {
	where service.Where
	class class
}

func (leaveEdit) cost() int { return 1 }

func (e leaveEdit) write(conn *nftables.Conn, _ *content) error {
	return nft.ChangeElements(conn, classSet(e.class), nil, []nftables.SetElement{{Key: whereKey(e.where)}})
}

func (e leaveEdit) note(have *content) {
	left := slices.DeleteFunc(have.members[e.where], func(c class) bool { return c == e.class })
	if len(left) == 0 {
		delete(have.members, e.where)
	} else {
		have.members[e.where] = left
	}
}

// trimEdit removes slots that no class reaches.
type trimEdit struct {
	where    service.Where
	from, to uint32 // to is the first number without a slot
}

func (e trimEdit) cost() int { return int(e.to - e.from) }

func (e trimEdit) write(conn *nftables.Conn, have *content) error {
	for n := e.from; n < e.to; n++ {
		drop := []nftables.SetElement{endpointElement(e.where, have.endpoints[slot{e.where, n}])}
		if err := nft.ChangeElements(conn, endpointsMap(n), nil, drop); err != nil {
			return err
		}
	}
	return nil
}

func (e trimEdit) note(have *content) {
	for n := e.from; n < e.to; n++ {
		delete(have.endpoints, slot{e.where, n})
	}
}

// localEdit changes a set of addresses, either of local pods or of load balancers.
type localEdit struct {
	set       *nftables.Set
	element   func(netip.Addr) nftables.SetElement
	have      map[netip.Addr]struct{}
	add, drop []netip.Addr
}

func (e localEdit) cost() int { return len(e.add) + len(e.drop) }

func (e localEdit) write(conn *nftables.Conn, _ *content) error {
	var add, drop []nftables.SetElement
	for _, a := range e.add {
		add = append(add, e.element(a))
	}
	for _, a := range e.drop {
		drop = append(drop, e.element(a))
	}
	return nft.ChangeElements(conn, e.set, add, drop)
}

func (e localEdit) note(*content) {
	for _, a := range e.add {
		e.have[a] = struct{}{}
	}
	for _, a := range e.drop {
		delete(e.have, a)
	}
}

// elsewhereEdit writes the rules of elsewhereChain.
type elsewhereEdit struct {
	// sources has the source that replaces the clients of each load balancer.
	sources map[netip.Addr]netip.Addr
}

func (e elsewhereEdit) cost() int { return len(e.sources) }

func (e elsewhereEdit) write(conn *nftables.Conn, _ *content) error {
	chain := &nftables.Chain{Name: elsewhereChain, Table: ourTable()}
	conn.FlushChain(chain)
	for a, source := range e.sources { // the order has no effect
		addRule(conn, chain, fmt.Sprint(a, asSource, source), comeBack(a, source))
	}
	return nil
}

func (e elsewhereEdit) note(have *content) { have.sources = e.sources }

// asSource joins the two addresses in the comments of those rules.
const asSource = " as "
