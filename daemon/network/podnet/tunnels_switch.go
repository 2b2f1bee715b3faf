package podnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/wireguard"
)

// TunnelSwitch adapts the device to the machine's lifecycle.
type TunnelSwitch struct {
	Device *wireguard.Device
	Told   *bool  // the stored setting, for a machine whose spec has none
	LAN    bool   // pods have addresses of the LAN, which tunnels don't carry
	Proof  string // that this machine has the device's key
	// KeepPort stores the device's port for the next start.
	KeepPort func(uint16) error
}

// Ensure implements host.Tunnels.
func (t TunnelSwitch) Ensure(_ context.Context, on *bool, exempt bool) (end netstack.TunnelEnd, err error) {
	mode := t.mode(cmp.Or(on, t.Told), exempt)
	if mode == wireguard.On && t.LAN {
		return end, errors.New("the cluster's pods have LAN addresses, which WireGuard tunnels don't carry; disable it with `peer machine wireguard NAME off`")
	}
	facts, err := t.Device.Ensure(mode)
	if err != nil {
		return end, fmt.Errorf("%w; if you trust the network, `peer machine wireguard NAME off` sends pod traffic in clear", err)
	}
	if facts == (wireguard.Facts{}) {
		return end, nil
	}
	if err := t.KeepPort(facts.Port); err != nil {
		return end, fmt.Errorf("store the port of WireGuard: %w", err)
	}
	return netstack.TunnelEnd{Key: facts.Public.String(), Port: facts.Port, Device: facts.Kind, MTU: facts.MTU, Proof: t.Proof}, nil
}

// mode returns the device's mode. choice is that of a person, or nil.
func (t TunnelSwitch) mode(choice *bool, exempt bool) wireguard.Mode {
	switch {
	case choice != nil && *choice:
		return wireguard.On
	case choice != nil, t.LAN:
		return wireguard.Off
	case exempt:
		return wireguard.Auto
	}
	return wireguard.On
}
