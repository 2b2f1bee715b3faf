package gossip

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/crdt"
)

// Member is this machine's view of another one. The view is local and fallible: only a
// majority of the voters may conclude from silence that a machine is gone.
type Member struct {
	ID   crdt.MachineID
	Name string
	// Addr is the current address of the machine's gossip port. It may change at any time;
	// the ID is the identity.
	Addr netip.AddrPort
	// StreamPort is the TCP port of the machine's [Transport], on the same address.
	StreamPort uint16
	// Seen is the address at which others see the machine through a NAT. It is invalid if there is none.
	Seen netip.Addr
	// Dialable means that a machine has dialed Seen and reached this one, as with a cloud's NAT.
	Dialable bool
	// Also holds public addresses that the machine has beside Addr. They may be behind a firewall.
	Also PublicAddrs
	// Alive means that the machine answers, or has not been silent for long enough.
	Alive bool
	// Since is the time of the last change of Alive.
	Since time.Time
	// Early means that the machine is not alive because of [GiveUp].
	Early bool
}

// Known is one row of the peer table. A peer keeps the table on its disk, so that after a
// restart it finds the cluster through any machine that it ever met.
type Known struct {
	ID         crdt.MachineID
	Name       string
	Addr       netip.AddrPort
	StreamPort uint16
	Seen       netip.Addr  `json:",omitzero"` // see [Member]
	Also       PublicAddrs `json:",omitzero"` // see [Member]
	// Found is where mutual TLS last found the machine's streams, unless that is the advertised address. Only a dial changes it.
	// It may be the only way to the machine: a port that a router maps, or an address of the other IP family.
	Found netip.AddrPort `json:",omitzero"`
}

// streams returns the advertised address of the machine's streams.
func (k Known) streams() netip.AddrPort { return netip.AddrPortFrom(k.Addr.Addr(), k.StreamPort) }

// Self describes the machine that a [Membership] speaks for.
type Self struct {
	ID         crdt.MachineID // required
	Name       string         // required, at most 63 bytes
	StreamPort uint16         // required
}

const (
	maxNameBytes = 63
	dialableMark = "dialable"
)

// meta returns the metadata that memberlist spreads with the machine's ID. It has a line
// each for the address, the stream port and the name. Three more may be empty or missing:
// the address that others see, the word "dialable", and further public addresses. Readers
// ignore further lines.
func (s Self) meta(addr netip.AddrPort, seen Sighting, also PublicAddrs) []byte {
	var outside, mark string
	if seen.Addr.IsValid() {
		outside = seen.Addr.String()
	}
	if seen.Dialable {
		mark = dialableMark
	}

	optional := strings.TrimRight("\n"+outside+"\n"+mark+"\n"+also.line(), "\n")
	return fmt.Appendf(nil, "%s\n%d\n%s%s", addr, s.StreamPort, s.Name, optional)
}

// parseMember reads a member from its gossip name and metadata. The caller sets Alive and
// Since.
func parseMember(nodeName string, meta []byte) (Member, error) {
	id, err := parseMachineID(nodeName)
	if err != nil {
		return Member{}, err
	}
	m, err := parseMeta(string(meta))
	if err != nil {
		return Member{}, fmt.Errorf("read what %s says of itself: %w", id, err)
	}
	m.ID = id
	return m, nil
}

func parseMeta(meta string) (Member, error) {
	lines := strings.Split(meta, "\n")
	if len(lines) < 3 {
		return Member{}, errors.New("lines are missing")
	}
	addr, err := netip.ParseAddrPort(lines[0])
	if err != nil {
		return Member{}, err
	}
	if addr.Addr().IsUnspecified() || addr.Port() == 0 {
		return Member{}, fmt.Errorf("%s is not a valid destination address", addr)
	}
	streams, err := strconv.ParseUint(lines[1], 10, 16)
	if err != nil {
		return Member{}, err
	}
	if len(lines[2]) > maxNameBytes {
		return Member{}, errors.New("the name is too long")
	}

	m := Member{Name: lines[2], Addr: unmap(addr), StreamPort: uint16(streams)}
	if len(lines) > 3 {
		if seen, _ := netip.ParseAddr(lines[3]); usable(seen.Unmap()) && seen.Zone() == "" {
			m.Seen, m.Dialable = seen.Unmap(), len(lines) > 4 && lines[4] == dialableMark
		}
	}
	if len(lines) > 5 {
		m.Also = parsePublicAddrs(lines[5])
	}
	return m, nil
}

func parseMachineID(s string) (crdt.MachineID, error) {
	var id crdt.MachineID
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(id) || strings.ToLower(s) != s {
		return id, fmt.Errorf("read a machine ID: %q is not %d lower-case hex digits", s, 2*len(id))
	}
	return crdt.MachineID(b), nil
}

func unmap(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}
