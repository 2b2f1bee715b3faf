package gossip

import (
	"cmp"
	"encoding/binary"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/crdt"
)

const (
	// Probes are counted in periods of lossPeriod, of which lossPeriods are kept.
	lossPeriod  = 10 * time.Second
	lossPeriods = 13
	// Loss counts if it shows in minLossy periods, and ends after cleanPeriods without any.
	minLossy     = 4
	cleanPeriods = 3
	// outagePeriods is how many periods one outage can spoil in part: its first and its last.
	outagePeriods = 2
	// closeProbes is the number of probes a period for a machine that has lately lost some. The usual few can't tell 10 % from none.
	closeProbes = 40
)

// Loss returns the percentage of the probes to a machine that got no answer in the last two minutes, or false if there were too few.
// It is 0 unless the loss is steady. An answer counts however late it is, so a busy machine loses nothing.
func (m *Membership) Loss(id crdt.MachineID) (percent int, known bool) {
	to, byUDP := packetAddress(m.table, m.cfg.Paths, id)
	if !byUDP {
		return 0, false
	}
	return m.losses.percent(to, time.Now())
}

// ProbeClosely sends further probes to a machine that has lately lost some, and does not wait for the answers. Call it about every
// ten seconds, after Ready. It reports whether it has sent any, which it does not over a sound path or a dead one.
func (m *Membership) ProbeClosely(id crdt.MachineID) (sent bool) {
	to, byUDP := packetAddress(m.table, m.cfg.Paths, id)
	m.mu.Lock()
	list := m.list
	m.mu.Unlock()
	if !byUDP || list == nil {
		return false
	}

	lacking := m.losses.lacking(to, time.Now())
	for range lacking {
		go func() { _, _ = list.Ping(id.String(), net.UDPAddrFromAddrPort(to)) }() // the wire counts the answers
	}
	return lacking > 0
}

// losses counts the probes to each address, and their answers. The zero value is ready for use.
type losses struct {
	mu sync.Mutex
	of map[netip.AddrPort][]probeCount // oldest first, and never empty; a period begins with a probe
}

// probeCount holds the figures of one period.
type probeCount struct {
	began           time.Time
	probes, answers int
}

func (c probeCount) lost() int { return c.probes - c.answers }

// sent counts the probes in the plaintext of a packet, and reports whether it has any.
func (l *losses) sent(to netip.AddrPort, plain []byte, now time.Time) (hasProbe bool) {
	_ = eachPart(plain, func(message []byte) error { // memberlist has made the packet
		if len(message) > 0 && message[0] == pingMessage {
			l.add(to, probeCount{began: now, probes: 1})
			hasProbe = true
		}
		return nil
	})
	return hasProbe
}

// received counts the answers in the plaintext of a checked packet. An answer that its sender relays for a third machine is
// shorter than a coordinate, since it has none. It reports whether it has counted any.
func (l *losses) received(from netip.AddrPort, plain []byte, now time.Time) (hasAnswer bool) {
	_ = eachPart(plain, func(message []byte) error {
		if message[0] == ackMessage && len(message) > binary.Size(packedCoordinate{}) {
			l.add(from, probeCount{began: now, answers: 1})
			hasAnswer = true
		}
		return nil
	})
	return hasAnswer
}

// plainAddress returns an address in the form that is the same for a socket and for the peer table.
func plainAddress(at netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(at.Addr().Unmap().WithZone(""), at.Port())
}

func (l *losses) add(at netip.AddrPort, c probeCount) {
	l.mu.Lock()
	defer l.mu.Unlock()

	at = plainAddress(at)
	list := l.of[at]
	last := len(list) - 1
	switch {
	case last >= 0 && (c.probes == 0 || c.began.Sub(list[last].began) < lossPeriod):
		list[last].probes += c.probes
		list[last].answers += c.answers
	case c.probes > 0:
		if l.of == nil {
			l.of = map[netip.AddrPort][]probeCount{}
		}
		if last < 0 {
			maps.DeleteFunc(l.of, func(_ netip.AddrPort, old []probeCount) bool { return old[len(old)-1].expired(c.began) })
		}
		l.of[at] = append(list[max(len(list)-lossPeriods+1, 0):], c)
	}
}

func (c probeCount) expired(now time.Time) bool { return now.Sub(c.began) > lossPeriods*lossPeriod }

// lacking returns how many more probes an address should get now.
func (l *losses) lacking(at netip.AddrPort, now time.Time) int {
	l.mu.Lock()
	defer l.mu.Unlock()

	list := l.of[plainAddress(at)]
	last := len(list) - 1
	partlyLost := func(c probeCount) bool { return c.lost() > 0 && c.answers > 0 }
	if last < 1 || !slices.ContainsFunc(list[max(last-cleanPeriods, 0):last], partlyLost) {
		return 0
	}
	missing := min(list[last].lost(), 0) // late answers
	for _, c := range list[max(last-cleanPeriods, 0):last] {
		missing += c.lost()
	}
	if missing <= 0 { // the machine is busy, and more probes would add to that
		return 0
	}

	if now.Sub(list[last].began) >= lossPeriod {
		return closeProbes
	}
	return max(closeProbes-list[last].probes, 0)
}

func (l *losses) percent(at netip.AddrPort, now time.Time) (percent int, known bool) {
	l.mu.Lock()
	list := slices.Clone(l.of[plainAddress(at)])
	l.mu.Unlock()

	// The last period still waits for answers, and one without any is an outage.
	list = list[:max(len(list)-1, 0)]
	list = slices.DeleteFunc(list, func(c probeCount) bool { return c.expired(now) || c.answers == 0 })
	if len(list) < minLossy {
		return 0, false
	}

	isClean := func(c probeCount) bool { return c.lost() <= 0 }
	lossy := func(list []probeCount) int { return len(slices.DeleteFunc(slices.Clone(list), isClean)) }
	if lossy(list) < minLossy || lossy(list[len(list)-cleanPeriods:]) == 0 {
		return 0, true
	}

	// Late answers make up for the period before, so only the sum tells.
	slices.SortFunc(list, func(a, b probeCount) int { return cmp.Compare(b.lost(), a.lost()) })
	lost, probes := 0, 0
	for _, c := range list[outagePeriods:] {
		lost, probes = lost+c.lost(), probes+c.probes
	}
	return max(lost, 0) * 100 / probes, true
}
