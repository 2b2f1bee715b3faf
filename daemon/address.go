package daemon

import (
	"context"
	"maps"
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/peer/engine"
)

// firstAddress returns the address at which others probably reach this machine. It is used until gossip has
// determined the address.
func (d *Daemon) firstAddress() netip.Addr {
	if d.cfg.Advertise.IsValid() {
		return d.cfg.Advertise
	}
	last, _ := netip.ParseAddr(d.home.facts.Advertise) // zero on the cluster's first machine
	return gossip.GuessAddress(last)
}

// setAddress stores the machine's address. If it changed, the inventory step runs again.
func (d *Daemon) setAddress(ctx context.Context, a netip.Addr) {
	if !a.IsValid() {
		return
	}
	a = a.Unmap().WithZone("")
	old := d.facts.address.Swap(&a)
	if old == nil || *old == a {
		return
	}
	d.cfg.Logger.Info("this machine's address changed", "from", *old, "to", a)
	d.core.Post(ctx, engine.Again{Key: d.selfKey(), Step: "inventory"})
}

// checkLAN runs the inventory step again if the LAN's prefix differs from the one in the last inventory.
func (d *Daemon) checkLAN(ctx context.Context) {
	if d.facts.lan == nil {
		return
	}
	known := d.facts.lanKnown.Load()
	if now, err := d.facts.lan(); err == nil && known != nil && *known != now {
		d.cfg.Logger.Info("this machine's LAN has another prefix", "from", *known, "to", now)
		d.core.Post(ctx, engine.Again{Key: d.selfKey(), Step: "inventory"})
	}
}

// setListening stores which programs listen on ports that pods want. If the answer changed, the inventory step
// runs again.
func (d *Daemon) setListening(ctx context.Context, by map[uint16]string) {
	if old := d.facts.listening.Swap(&by); old != nil && maps.Equal(*old, by) || old == nil && len(by) == 0 {
		return
	}
	d.core.Post(ctx, engine.Again{Key: d.selfKey(), Step: "inventory"})
}

func (d *Daemon) selfKey() api.Key {
	name, err := d.home.name()
	if err != nil {
		name = d.home.facts.Name
	}
	return api.Key{Kind: "Machine", Name: name}
}

// watchAddresses makes gossip check this machine's address as soon as the kernel reports a change. Otherwise
// the others could find the machine silent before gossip checks by itself.
func (d *Daemon) watchAddresses(ctx context.Context) error {
	return d.network.WatchAddresses(ctx, d.membership.Readdress)
}

// followAddress adopts the address that gossip has chosen. Gossip knows which machines this one talks to.
func (d *Daemon) followAddress(ctx context.Context) error {
	if !wake.On(ctx, d.membership.Ready()) {
		return nil
	}
	for {
		if !d.cfg.Advertise.IsValid() {
			d.setAddress(ctx, d.membership.Addr().Addr())
		}
		if !wake.After(ctx, addressRecheck) {
			return nil
		}
	}
}

// addressRecheck is how often followAddress asks gossip for the address.
const addressRecheck = 2 * time.Second
