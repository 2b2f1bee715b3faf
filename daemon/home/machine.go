package home

import (
	"crypto/ed25519"
	"encoding/binary"
	"net/netip"
	"reflect"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/claims"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// Name returns this machine's current name in the log. It fails if the machine was removed, or this is its clone.
func (h *Home) Name() (string, error) {
	m, ok := h.Log.Snapshot().ByID(h.ID())
	switch {
	case !ok:
		return "", api.Errorf(api.Internal, "the authorisation log in %s does not know this machine; join again after `peer leave --purge`", h.cfg.Data)
	case m.Removed:
		return "", RemovedError(m)
	}
	return m.Name, CheckClone(h.cfg)
}

// Public returns the machine's public key.
func (h *Home) Public() ed25519.PublicKey { return h.Key.Public().(ed25519.PublicKey) }

// ID returns the machine's ID.
func (h *Home) ID() crdt.MachineID { return identity.IDOf(h.Public()) }

// SelfKey returns the key of this machine's object.
func (h *Home) SelfKey() api.Key {
	name, err := h.Name()
	if err != nil {
		name = h.facts.Name
	}
	return api.Key{Kind: "Machine", Name: name}
}

// IsLAN reports whether the cluster's pods have addresses of their LAN.
func (h *Home) IsLAN() bool { return linux.Mode(h.Log.Genesis().Network) == linux.Lan }

// FirstAddress returns the address at which others probably reach this machine. It is used until gossip has
// determined the address.
func (h *Home) FirstAddress(advertise netip.Addr) netip.Addr {
	if advertise.IsValid() {
		return advertise
	}
	last, _ := netip.ParseAddr(h.facts.Advertise) // zero on the cluster's first machine
	return gossip.GuessAddress(last)
}

// NewName returns the name under which the machine would join a cluster.
func (h *Home) NewName() string { return h.cfg.Name }

// WireGuard returns the stored setting for the WireGuard device, or nil.
func (h *Home) WireGuard() *bool { return h.facts.WireGuard }

// SetWireGuard stores the setting for the WireGuard device. nil keeps it.
func (h *Home) SetWireGuard(on *bool) error {
	if on == nil || reflect.DeepEqual(on, h.facts.WireGuard) {
		return nil
	}
	h.facts.WireGuard = on
	return h.save()
}

// TunnelPorts returns the ports that the WireGuard device may take, in order. The last one that it had comes first: firewalls
// are open for it, and the program that had the usual port may start later this time.
func (h *Home) TunnelPorts() ([]uint16, error) {
	raw, err := h.Store.Get(keyTunnelPort)
	last := uint16(claims.TunnelPort)
	if len(raw) == 2 {
		last = binary.BigEndian.Uint16(raw)
	}
	others := slices.DeleteFunc(claims.Tunnel().Choices(), func(port uint16) bool { return port == last })
	return append([]uint16{last}, others...), err
}

// SetTunnelPort stores the port of the WireGuard device.
func (h *Home) SetTunnelPort(port uint16) error {
	ports, err := h.TunnelPorts()
	if err != nil || ports[0] == port {
		return err
	}
	return h.Store.Commit(crdt.Commit{Local: []crdt.LocalWrite{{Key: keyTunnelPort, Value: binary.BigEndian.AppendUint16(nil, port)}}})
}

// TunnelKey reads the device's private key, or creates one.
func (h *Home) TunnelKey() (key wireguard.Key, err error) {
	raw, err := h.Store.Get(keyTunnels)
	if err != nil {
		return key, err
	}
	if len(raw) == len(key) {
		return wireguard.Key(raw), nil
	}
	if key, err = wireguard.NewKey(); err != nil {
		return key, err
	}
	return key, h.Store.Commit(crdt.Commit{Local: []crdt.LocalWrite{{Key: keyTunnels, Value: key[:]}}})
}
