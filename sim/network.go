package sim

import (
	"time"

	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/wire"
)

// network carries messages between machines, unreliably.
type network struct {
	w *World
	// links[from][to] is the connection in one direction.
	links [][]link
	// views[a][b] is what machine a knows of machine b.
	views [][]view
	// connections is nil unless the world has places. Without them, any two machines have a connection while no partition blocks it.
	connections *connections
	leases      leaseTraffic
}

// link is one direction between two machines.
type link struct {
	blocks int           // number of partitions that block it
	clog   time.Duration // nothing arrives until then
	// heard is when the last message arrived.
	heard   time.Duration
	arrived bool
}

func newNetwork(w *World) *network {
	n := &network{w: w, leases: leaseTraffic{proposed: map[string]grant{}, reserved: map[string]quorum.Ballot{}}}
	if w.weather.places.enabled {
		n.connections = newConnections(w)
	}
	return n
}

// grow adds one machine.
func (n *network) grow() {
	size := len(n.w.machines)
	for i := range n.links {
		n.links[i] = append(n.links[i], link{})
		n.views[i] = append(n.views[i], view{})
	}
	n.links = append(n.links, make([]link, size))
	n.views = append(n.views, make([]view, size))
}

// clear forgets the links and views of a machine that is gone, so that another one can take its place.
func (n *network) clear(place int) {
	for i := range n.links {
		n.links[i][place], n.links[place][i] = link{}, link{}
		n.views[i][place], n.views[place][i] = view{}, view{}
	}
	n.changed()
}

// send sends a message. Some are lost, and some arrive twice.
func (n *network) send(from *machine, e wire.Envelope) {
	to := n.w.byID[e.To]
	if to == nil {
		return
	}
	n.w.check.sent(from, e.Message)
	n.leases.sent(from, e.Message)
	n.w.figures.Messages++
	r := n.w.random.net
	if !n.passes(from, to) || (n.faulty() && r.Chance(n.w.weather.loss)) {
		n.w.figures.Lost++
		return
	}
	msg := from.exaggerated(e.Message)
	if n.w.weather.wire {
		msg = n.recode(from, msg)
	}
	n.carry(from, to, msg)
	if n.faulty() && r.Chance(n.w.weather.replay) {
		n.w.after(r.About(time.Second), func() { n.carry(from, to, msg) })
		n.w.sometimes("a message is replayed")
	}
}

// passes reports whether a message from one machine gets to another now.
func (n *network) passes(from, to *machine) bool {
	if n.connections != nil && from != to {
		return n.connections.works(n.connections.between(from, to))
	}
	return n.links[from.index][to.index].blocks == 0
}

func (n *network) faulty() bool { return n.w.faulty }

// recode encodes and decodes a message.
func (n *network) recode(from *machine, m wire.Message) wire.Message {
	frame := wire.Encode(m)
	n.w.figures.Bytes += len(frame)
	again, err := wire.Decode(frame)
	if err != nil {
		n.w.fail(1, "%s sent a %T that can't be read back: %v", from.name, m, err)
	}
	return again
}

// carry delivers a message after a delay. Later messages may overtake it.
func (n *network) carry(from, to *machine, msg wire.Message) {
	delay := 20*time.Microsecond + n.w.random.net.About(n.w.weather.delay)
	l := &n.links[from.index][to.index]
	if l.clog > n.w.now+delay {
		delay = l.clog - n.w.now + n.w.random.net.About(n.w.weather.delay)
	}
	if n.connections == nil {
		n.w.after(delay, func() { n.arrive(from, to, msg) })
		return
	}

	c := n.connections.between(from, to)
	number := c.number
	n.w.after(delay+n.connections.latency(c), func() {
		if c.number == number {
			n.arrive(from, to, msg)
		} else {
			n.w.figures.Lost++
		}
	})
}

func (n *network) arrive(from, to *machine, msg wire.Message) {
	l := &n.links[from.index][to.index]
	if !n.passes(from, to) || to.core == nil {
		n.w.figures.Lost++
		return
	}
	l.heard, l.arrived = n.w.now, true
	n.w.trace.note(n.w.now, 'm', from.index, to.index, 0)
	if n.w.trace.out != nil {
		n.w.detail("%s -> %s %s", from.name, to.name, describe(msg))
	}
	to.receive(from.id, msg)
}

// block blocks the links from one side to the other, and also back unless oneWay is set. It returns
// a function that ends this.
func (n *network) block(side map[int]bool, oneWay bool) (mend func()) {
	var cut [][2]int
	for a := range n.w.machines {
		for b := range n.w.machines {
			if side[a] && !side[b] || !oneWay && side[b] && !side[a] {
				n.links[a][b].blocks++
				cut = append(cut, [2]int{a, b})
			}
		}
	}
	n.changed()
	mended := false
	return func() {
		if mended {
			return
		}
		mended = true
		for _, c := range cut {
			n.links[c[0]][c[1]].blocks--
		}
		n.changed()
	}
}

// heal ends all partitions and clogs.
func (n *network) heal() {
	for a := range n.links {
		for b := range n.links[a] {
			n.links[a][b].blocks, n.links[a][b].clog = 0, 0
		}
	}
	n.changed()
}

// twoWay reports whether two machines have a connection.
func (n *network) twoWay(a, b *machine) bool {
	if n.connections != nil {
		return talk(a, b) && n.connections.between(a, b).up
	}
	return talk(a, b) && n.open(a, b)
}

// callable reports whether one machine can open a further connection to another, as for the data of a volume.
func (n *network) callable(from, to *machine) bool {
	if n.connections != nil && from != to {
		return n.connections.possible(from, to)
	}
	return to.core != nil && n.open(from, to)
}

// open reports whether nothing blocks the link between two machines.
func (n *network) open(a, b *machine) bool {
	return n.links[a.index][b.index].blocks == 0 && n.links[b.index][a.index].blocks == 0
}
