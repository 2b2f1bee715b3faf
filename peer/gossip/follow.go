package gossip

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
)

// notify calls OnMember and OnPeers after each change of the table, until ctx ends.
func (m *Membership) notify(ctx context.Context) error {
	for syncs.Await(ctx, m.table.wake) {
		members, rows := m.table.take()
		for _, member := range members {
			m.cfg.Log.Debug("member", "machine", member.Name, "id", member.ID.String(), "alive", member.Alive, "addr", member.Addr.String())
			if m.cfg.OnMember != nil {
				m.cfg.OnMember(member)
			}
		}
		if rows != nil && m.cfg.OnPeers != nil {
			m.cfg.OnPeers(rows)
		}
	}
	return nil
}

// rejoin joins the cluster through any known machine. It then keeps looking for missing
// machines until ctx ends.
func (m *Membership) rejoin(ctx context.Context) error {
	t := m.cfg.Timing
	// Spread out the machines that boot together.
	if !syncs.After(ctx, rand.N(t.RejoinMin/4+1)) {
		return nil
	}
	backoff, wasAlone := retry.Backoff{First: t.RejoinMin, Max: t.RejoinMax}, true
	for ctx.Err() == nil {
		alone := m.rejoinOnce(ctx)
		if alone && !wasAlone {
			backoff.Reset()
		}
		wasAlone = alone
		m.awaitNewcomers(ctx, jitter(backoff.Next()))
	}
	return nil
}

// awaitNewcomers waits for d. Meanwhile it joins machines that were admitted after gossip
// first named them.
func (m *Membership) awaitNewcomers(ctx context.Context, d time.Duration) {
	over := time.NewTimer(d)
	defer over.Stop()
	for {
		select {
		case <-m.again:
			for _, k := range m.table.newcomers(m.cfg.Admitted) {
				m.join(k.ID)
			}
		case <-over.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// rejoinOnce tries all known machines while this one is alone. Otherwise it tries at most
// one missing machine, with such a probability that the whole cluster tries each about
// once.
func (m *Membership) rejoinOnce(ctx context.Context) (alone bool) {
	rows, alive := m.table.missing()
	rand.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	if alive > 0 {
		if len(rows) > 0 && rand.Float64() < float64(len(rows))/float64(alive) {
			m.join(rows[0].ID)
		}
		return false
	}
	for _, k := range rows {
		if ctx.Err() != nil || m.join(k.ID) {
			return false
		}
	}
	return len(rows) > 0
}

// join exchanges states with a machine and reports whether any other machine is alive now.
func (m *Membership) join(id crdt.MachineID) bool {
	if _, err := m.list.Join([]string{fmt.Sprintf("%s/%s", id, standIn(id))}); err != nil {
		m.cfg.Log.Debug("join through", "id", id.String(), "err", err)
		return false
	}
	m.Readdress()
	_, alive := m.table.missing()
	return alive > 0
}

// Recheck checks again which machines belong to the cluster. Call it when the authorisation
// log changes.
func (m *Membership) Recheck() {
	m.table.retain(m.cfg.Admitted)
	syncs.Signal(m.again)
	syncs.Signal(m.removal)
}

// followAddress checks this machine's address periodically and after Readdress. It
// announces a changed address to the other machines.
func (m *Membership) followAddress(ctx context.Context) error {
	var announced Sighting
	for {
		select {
		case <-m.readdr:
		case <-time.After(m.cfg.Timing.AddressRecheck):
		case <-ctx.Done():
			return nil
		}
		if _, err := m.addr.choose(m.targets()); err != nil {
			m.cfg.Log.Debug("keep the advertised address", "err", err)
		}

		also := m.addr.also(m.table)
		m.mu.Lock()
		old, oldAlso := m.where, m.also
		m.where, m.also = netip.AddrPortFrom(m.addr.current(), m.port), also
		now, seen := m.where, m.outside
		m.mu.Unlock()
		if now == old && seen == announced && also == oldAlso {
			continue
		}

		if now != old {
			m.cfg.Log.Info("the advertised address changed", "from", old.String(), "to", now.String())
		}
		if seen != announced {
			m.cfg.Log.Info("other machines see this one through a NAT", "at", seen.Addr.String(), "dialable", seen.Dialable)
			announced = seen
		}
		if err := m.list.UpdateNode(m.cfg.Timing.Broadcast); err != nil {
			m.cfg.Log.Debug("tell the others", "err", err)
		}
	}
}

// Reached reports that another machine reached this one at a local address. Membership
// advertises that address if it knows no better one. It is cheap to call often.
func (m *Membership) Reached(local, remote netip.Addr) {
	if m.addr.reached(local, remote) {
		m.Readdress()
	}
}

// Readdress requests a check of the advertised address. Call it when the machine's
// addresses may have changed. It is cheap to call often.
func (m *Membership) Readdress() { syncs.Signal(m.readdr) }

// targets returns up to 16 addresses of other machines.
func (m *Membership) targets() []netip.Addr { return m.table.addresses(16) }

// jitter returns a random duration between 75% and 125% of d.
func jitter(d time.Duration) time.Duration { return d*3/4 + rand.N(d/2+1) }
