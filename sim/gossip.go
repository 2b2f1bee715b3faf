package sim

import (
	"fmt"
	"time"

	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/wire"
)

// view is what one machine knows of another: from gossip whether it is alive, and from the
// transport whether it is connected. Both are hints, and late.
type view struct {
	alive, connected bool
	// pendingAlive and pendingUp are true while a correction is on its way.
	pendingAlive, pendingUp bool
	// knocking is true while the other machine's kernel is asked at intervals.
	knocking bool
}

// truth returns what gossip would say if it were never wrong: a machine is alive if it answers,
// directly or through one other machine. Between places, that machine must carry a connection.
func (n *network) truth(a, b *machine) bool {
	if direct := n.twoWay(a, b); direct || b.core == nil || n.connections != nil {
		return direct
	}
	for _, via := range n.w.machines {
		if via != a && via != b && n.twoWay(a, via) && n.twoWay(via, b) {
			return true
		}
	}
	return false
}

// changed lets all machines learn, with delays, how the others can be reached now.
func (n *network) changed() {
	if n.connections != nil {
		n.connections.review()
	}
	for _, a := range n.w.machines {
		if a.core == nil {
			continue
		}
		for _, b := range n.w.machines {
			if a != b {
				n.refresh(a, b)
			}
		}
	}
}

func (n *network) refresh(a, b *machine) {
	v := &n.views[a.index][b.index]
	if alive := n.truth(a, b); alive != v.alive && !v.pendingAlive {
		v.pendingAlive = true
		a.later(n.delay(alive), func() { n.tellAlive(a, b, true) })
		if !alive && a.givesUpEarly() {
			n.doubt(a, b)
		}
	}
	if up := n.linked(a, b); up != v.connected && !v.pendingUp {
		v.pendingUp = true
		a.later(n.delay(up)/2, func() { n.tellUp(a, b) })
	}
}

// linked reports whether two machines keep a connection open.
func (n *network) linked(a, b *machine) bool {
	return (n.w.hooks.neighbours == nil || n.w.hooks.neighbours(a, b)) && n.twoWay(a, b)
}

// delay returns how long news takes. Good news is faster.
func (n *network) delay(good bool) time.Duration {
	r := n.w.random.gossip
	if good {
		return r.Between(10*time.Millisecond, n.w.weather.hintDelay/4)
	}
	if n.w.weather.leases.early {
		return r.Between(grace.Usual-grace.Usual/10, grace.Usual)
	}
	return r.Between(n.w.weather.hintDelay/4, n.w.weather.hintDelay)
}

// tellAlive posts the current result of gossip.
func (n *network) tellAlive(a, b *machine, settled bool) {
	v := &n.views[a.index][b.index]
	v.pendingAlive = v.pendingAlive && !settled
	if alive := n.truth(a, b); alive != v.alive {
		v.alive = alive
		n.w.trace.note(n.w.now, 'v', a.index, b.index, 0)
		if n.w.trace.out != nil {
			n.w.detail("%s sees %s alive=%v", a.name, b.name, alive)
		}
		a.post(peer.Membership{Machine: b.id, Alive: alive})
	}
	n.beginKnocking(a, b)
}

// doubt lets one machine find another silent early, like mesh.GiveUpEarly: if that has a short grace, and its kernel does not answer
// while a majority of the voters does.
func (n *network) doubt(a, b *machine) {
	mayGiveUp := func() bool {
		isDialable := n.connections == nil || n.connections.dialable(a, b)
		return isDialable && !n.truth(a, b) && !(b.powered && n.open(a, b))
	}
	a.later(grace.Doubt, func() {
		if !mayGiveUp() || !a.core.HasShortGrace(b.name) {
			return
		}
		a.later(grace.Knocking, func() {
			if v := &n.views[a.index][b.index]; v.alive && mayGiveUp() && n.reachesMajority(a) {
				v.alive, v.pendingAlive = false, false
				n.w.say("%s gives up %s early", a.name, b.name)
				n.w.sometimes("gossip gives up early")
				a.post(peer.Membership{Machine: b.id, Early: true})
			}
		})
	})
}

func (n *network) reachesMajority(a *machine) bool {
	voters, reached := a.core.Voters().Machines(), 0
	for _, id := range voters {
		if voter := n.w.byID[id]; voter == a || (voter != nil && n.twoWay(a, voter)) {
			reached++
		}
	}
	return reached > len(voters)/2
}

// givesUpEarly reports whether a machine's gossip may do so.
func (m *machine) givesUpEarly() bool { return m.w.weather.leases.early && !m.isOld }

// beginKnocking makes a machine ask the kernel of a silent one, for as long as a volume may wait for its peer.
func (n *network) beginKnocking(a, b *machine) {
	if v := &n.views[a.index][b.index]; !v.alive && !v.knocking && a != b {
		v.knocking = true
		a.later(volume.KnockEvery/10, func() { n.knock(a, b) })
	}
}

func (n *network) knock(a, b *machine) {
	if !a.core.AwaitsPeer(b.name) {
		n.views[a.index][b.index].knocking = false
		return
	}

	reaches := n.open(a, b) && (n.connections == nil || n.connections.dialable(a, b))
	if b.powered && b.core == nil && reaches {
		n.w.sometimes("the kernel of a dead peer answers")
		a.post(engine.KernelAnswered{Machine: b.id})
	}
	a.later(volume.KnockEvery, func() { n.knock(a, b) })
}

func (n *network) tellUp(a, b *machine) {
	v := &n.views[a.index][b.index]
	v.pendingUp = false
	if up := n.linked(a, b); up != v.connected {
		v.connected = up
		a.post(peer.Connection{Machine: b.id, Up: up})
	}
}

// introduce resets the views of a machine whose peer has just started.
func (n *network) introduce(a *machine) {
	for i := range n.views[a.index] {
		n.views[a.index][i] = view{}
	}
	for _, b := range n.w.machines {
		if b.core == nil {
			n.beginKnocking(a, b)
		}
	}
	n.changed()
}

// suspect makes gossip report a living machine as failed. The report is corrected later.
func (n *network) suspect(a, b *machine, d time.Duration) {
	v := &n.views[a.index][b.index]
	if a.core == nil || !v.alive {
		return
	}
	v.alive = false
	n.w.sometimes("false suspicion")
	a.post(peer.Membership{Machine: b.id, Alive: false, Early: a.givesUpEarly() && a.core.HasShortGrace(b.name)})
	a.later(d, func() { n.tellAlive(a, b, false) })
}

// reconnect breaks a connection for a short time.
func (n *network) reconnect(a, b *machine, d time.Duration) {
	v := &n.views[a.index][b.index]
	if a.core == nil || !v.connected {
		return
	}
	v.connected = false
	n.w.sometimes("a connection breaks")
	a.post(peer.Connection{Machine: b.id, Up: false})
	a.later(d, func() { n.tellUp(a, b) })
}

// describe describes a message in a few words.
func describe(m wire.Message) string {
	switch m := m.(type) {
	case wire.Push:
		return fmt.Sprintf("push %d fresh=%v", len(m.Batches), m.Fresh)
	case wire.Digest:
		return fmt.Sprintf("digest %v", m.Heads)
	case wire.Vector:
		return fmt.Sprintf("vector %d of %d buckets", len(m.Heads), len(m.Want))
	case wire.Ack:
		return fmt.Sprintf("ack %d", len(m.Heads))
	case wire.Vote:
		return fmt.Sprintf("vote silent=%v", m.Silent)
	case wire.AuthRecords:
		return fmt.Sprintf("records %d", len(m.Records))
	}
	return fmt.Sprintf("%T", m)
}
