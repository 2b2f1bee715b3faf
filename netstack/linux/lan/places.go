package lan

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack/linux"
)

// gatewayName is the namespace of the internet's gateway.
const gatewayName = "gateway"

// Place returns the name of machine n's place, such as "home2". It is empty on a plain LAN.
func (l *LAN) Place(n int) string {
	p, _ := l.places().of(n)
	return p.name
}

// Public returns the address that other places see as the source of machine n's packets. On a plain LAN, it is the
// machine's own.
func (l *LAN) Public(n int) (netip.Addr, error) {
	p, ok := l.places().of(n)
	if !ok {
		return l.Node(n).IPv4.Addr(), nil
	}
	if p.kind != home {
		return host(publicRange, n).Addr(), nil
	}

	r, err := l.openRouter(p)
	if err != nil {
		return netip.Addr{}, err
	}
	defer r.close()
	return r.public()
}

// places returns the layout, which New has validated.
func (l *LAN) places() layout {
	places, _ := parseLayout(l.cfg.Places)
	return places
}

// bridgeOf returns the name of the bridge that machine n is plugged into.
func (l *LAN) bridgeOf(n int) string {
	if p, ok := l.places().of(n); ok {
		return p.machineBridge()
	}
	return bridgeName
}

// makePlaces creates the missing parts of the internet and of all places, except their machines.
func (l *LAN) makePlaces(ctx context.Context, bridges *space) error {
	if l.cfg.Places == "" {
		return nil
	}
	if err := l.makeGateway(ctx, bridges); err != nil {
		return fmt.Errorf("make the internet of lab %s: %w", l.cfg.Name, err)
	}
	for _, p := range l.places() {
		if err := l.makePlace(ctx, bridges, p); err != nil {
			return fmt.Errorf("make %s of lab %s: %w", p.name, l.cfg.Name, err)
		}
	}
	return nil
}

func (l *LAN) makePlace(ctx context.Context, bridges *space, p place) error {
	if err := errors.Join(bridges.makeBridge(p.outerBridge()), bridges.makeBridge(p.machineBridge())); err != nil {
		return err
	}
	if err := bridges.makeUplink(ctx, p, l.cfg.Delay/2); err != nil {
		return fmt.Errorf("connect it to the internet: %w", err)
	}
	if p.kind == rented {
		return nil
	}

	r, err := l.newRouter(p)
	if err != nil {
		return err
	}
	defer r.close()
	return r.make(ctx, bridges)
}

// newRouter makes the namespace of a router if it is missing, and opens it. The space from open has no socket for
// netfilter, so its calls for tracked connections would reach the host.
func (l *LAN) newRouter(p place) (router, error) {
	s, err := l.open(p.name)
	if err != nil {
		return router{}, err
	}
	s.close()
	return l.openRouter(p)
}

// makeGateway makes the end of all default routes. Like the real internet, it drops packets for the places' private
// ranges in silence. It reports all other addresses as unreachable.
func (l *LAN) makeGateway(ctx context.Context, bridges *space) error {
	gateway, err := l.open(gatewayName)
	if err != nil {
		return err
	}
	defer gateway.close()

	if err := gateway.forward(); err != nil {
		return err
	}
	if err := bridges.connect(ctx, cable{bridge: bridgeName, port: gatewayName, link: eth0}, gateway); err != nil {
		return err
	}
	if err := gateway.addAddress(eth0, host(publicRange, gatewayHost)); err != nil {
		return err
	}
	return errors.Join(gateway.blackhole(homeRange), gateway.blackhole(cloudRange))
}

// connect plugs a router or the gateway into a bridge, and waits until the cable carries packets.
func (s *space) connect(ctx context.Context, c cable, to *space) error {
	if _, err := s.addPort(c, to); err != nil {
		return err
	}
	if err := to.setPort(c.link, true); err != nil {
		return err
	}
	return errors.Join(linux.Settle(ctx, s.fd, c.port, netip.Addr{}), linux.Settle(ctx, to.fd, c.link, netip.Addr{}))
}

// forward makes the namespace a router for IPv4 only.
func (s *space) forward() error {
	return s.sysctls(map[string]string{
		"net/ipv4/ip_forward":                  "1",
		"net/ipv4/conf/all/send_redirects":     "0",
		"net/ipv4/conf/default/send_redirects": "0",
		"net/ipv6/conf/default/disable_ipv6":   "1",
	})
}

// enslave makes a link a port of a bridge, and sets it up.
func (s *space) enslave(name, bridge string) error {
	master, err := s.nl.LinkByName(bridge)
	if err != nil {
		return fmt.Errorf("look up %s: %w", bridge, err)
	}
	if err := s.nl.LinkSetMaster(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: name}}, master); err != nil {
		return fmt.Errorf("add %s to %s: %w", name, bridge, err)
	}
	return s.setPort(name, true)
}
