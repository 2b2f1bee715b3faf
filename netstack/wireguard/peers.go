package wireguard

import (
	"bytes"
	"net/netip"
	"slices"
	"time"
)

// change is a change of one peer of a device.
type change struct {
	Public   Key
	Remove   bool
	Endpoint netip.AddrPort // zero keeps the endpoint
	Prefixes []netip.Prefix // added to the peer, and taken from any other
}

// state is the state of a peer in a device.
type state struct {
	Public         Key
	Endpoint       netip.AddrPort
	Prefixes       []netip.Prefix
	Handshake      time.Time
	Sent, Received uint64
}

// plan returns the changes that replace the peers in have with the wanted ones. before holds the
// peers of the previous call. plan keeps the endpoint of a known peer, because the device may have
// learned or been given a better one. It sets the endpoint if the machine has moved away from it, or
// if the peer of an adopted device has had no handshake for so long that its endpoint is useless.
func plan(have []state, before, wanted map[Key]Peer, now time.Time) (changes []change) {
	known := make(map[Key]state, len(have))
	for _, s := range have {
		known[s.Public] = s
		if _, ok := wanted[s.Public]; !ok {
			changes = append(changes, change{Public: s.Public, Remove: true})
		}
	}
	for _, p := range wanted {
		c := change{Public: p.Public, Prefixes: p.Prefixes}
		s, ok := known[p.Public]
		old, asked := before[p.Public]
		stale := !asked && now.Sub(s.Handshake) > expiry
		moved := asked && old.Endpoint != p.Endpoint && s.Endpoint == old.Endpoint
		if !ok || !s.Endpoint.IsValid() || stale || moved {
			c.Endpoint = p.Endpoint
		}
		changes = append(changes, c)
	}
	slices.SortFunc(changes, func(a, b change) int { return bytes.Compare(a.Public[:], b.Public[:]) })
	return append(discard(have, wanted), changes...)
}

// discard returns the changes that remove the prefixes which no wanted peer has. WireGuard can only
// clear all prefixes of a peer, and refuses its packets until they are set again. So the unwanted
// ones move to a temporary peer, which is then removed.
func discard(have []state, wanted map[Key]Peer) []change {
	keep := map[netip.Prefix]bool{}
	for _, p := range wanted {
		for _, prefix := range p.Prefixes {
			keep[prefix] = true
		}
	}
	temporary := change{Public: Key{9}} // the curve's base point: valid, but no machine's key
	for _, s := range have {
		for _, prefix := range s.Prefixes {
			if !keep[prefix] {
				temporary.Prefixes = append(temporary.Prefixes, prefix)
			}
		}
	}
	if temporary.Prefixes == nil {
		return nil
	}
	return []change{temporary, {Public: temporary.Public, Remove: true}}
}

// expiry is the time after which a session's keys are invalid (WireGuard's REJECT_AFTER_TIME).
const expiry = 180 * time.Second
