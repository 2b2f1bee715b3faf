package daemon

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/peer/engine"
)

// firstAddress returns the address at which others probably reach this machine. It is used until gossip has
// determined the address.
func (d *Daemon) firstAddress() netip.Addr {
	if d.cfg.Advertise.IsValid() {
		return d.cfg.Advertise
	}
	if a, err := netip.ParseAddr(d.home.facts.Advertise); err == nil && slices.Contains(ownAddresses(), a) {
		return a
	}
	for _, target := range []string{"192.0.2.1", "2001:db8::1"} {
		if a, err := d.network.AdvertiseAddr(netip.MustParseAddr(target)); err == nil && a.IsGlobalUnicast() {
			return a
		}
	}
	for _, a := range ownAddresses() {
		if a.IsGlobalUnicast() {
			return a
		}
	}
	return netip.Addr{}
}

// ownAddresses lists this machine's addresses: IPv4 first, then IPv6, and those of tunnels last, because
// machines outside may not know them.
func ownAddresses() []netip.Addr {
	links, err := net.Interfaces()
	if err != nil {
		return nil
	}
	var list [3][]netip.Addr
	for _, link := range links {
		addrs, err := link.Addrs()
		if err != nil {
			continue // the interface is gone
		}
		for _, a := range addrs {
			p, err := netip.ParsePrefix(a.String())
			switch {
			case err != nil:
			case link.Flags&net.FlagPointToPoint != 0:
				list[2] = append(list[2], p.Addr())
			case p.Addr().Is4():
				list[0] = append(list[0], p.Addr())
			default:
				list[1] = append(list[1], p.Addr())
			}
		}
	}
	return slices.Concat(list[:]...)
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
