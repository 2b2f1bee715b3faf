package daemon

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// firstAddress returns the address at which others probably reach this machine. It is used until gossip has
// determined the address.
func (h *home) firstAddress() netip.Addr {
	if h.cfg.Advertise.IsValid() {
		return h.cfg.Advertise
	}
	last, _ := netip.ParseAddr(h.facts.Advertise) // zero on the cluster's first machine
	return gossip.GuessAddress(last)
}

// inventory keeps the machine's facts current, and runs the inventory step again when one changes.
type inventory struct {
	advertise  netip.Addr // see [Config]
	self       func() api.Key
	facts      *facts
	core       *peer.Driver
	network    *linux.Network
	membership *gossip.Membership
	log        *slog.Logger
}

// setAddress stores the machine's address. If it changed, the inventory step runs again.
func (i *inventory) setAddress(ctx context.Context, a netip.Addr) {
	if !a.IsValid() {
		return
	}
	a = a.Unmap().WithZone("")
	old := i.facts.address.Swap(&a)
	if old == nil || *old == a {
		return
	}
	i.log.Info("this machine's address changed", "from", *old, "to", a)
	i.core.Post(ctx, engine.Again{Key: i.self(), Step: "inventory"})
}

// checkLAN runs the inventory step again if the LAN's prefix differs from the one in the last inventory.
func (i *inventory) checkLAN(ctx context.Context) {
	if i.facts.lan == nil {
		return
	}
	known := i.facts.lanKnown.Load()
	if now, err := i.facts.lan(); err == nil && known != nil && *known != now {
		i.log.Info("this machine's LAN has another prefix", "from", *known, "to", now)
		i.core.Post(ctx, engine.Again{Key: i.self(), Step: "inventory"})
	}
}

// setListening stores which programs listen on ports that pods want. If the answer changed, the inventory step
// runs again.
func (i *inventory) setListening(ctx context.Context, by map[uint16]string) {
	if old := i.facts.listening.Swap(&by); old != nil && maps.Equal(*old, by) || old == nil && len(by) == 0 {
		return
	}
	i.core.Post(ctx, engine.Again{Key: i.self(), Step: "inventory"})
}

func (h *home) selfKey() api.Key {
	name, err := h.name()
	if err != nil {
		name = h.facts.Name
	}
	return api.Key{Kind: "Machine", Name: name}
}

// watchAddresses makes gossip check this machine's address as soon as the kernel reports a change. Otherwise
// the others could find the machine silent before gossip checks by itself.
func (i *inventory) watchAddresses(ctx context.Context) error {
	return i.network.WatchAddresses(ctx, i.membership.Readdress)
}

// followAddress adopts the address that gossip has chosen. Gossip knows which machines this one talks to.
func (i *inventory) followAddress(ctx context.Context) error {
	if !wake.On(ctx, i.membership.Ready()) {
		return nil
	}
	for {
		if !i.advertise.IsValid() {
			i.setAddress(ctx, i.membership.Addr().Addr())
		}
		if !wake.Tick(ctx, addressRecheck) {
			return nil
		}
	}
}

// addressRecheck is how often followAddress asks gossip for the address.
const addressRecheck = 2 * time.Second

// isLAN reports whether the cluster's pods have addresses of their LAN.
func (h *home) isLAN() bool { return linux.Mode(h.log.Genesis().Network) == linux.Lan }
