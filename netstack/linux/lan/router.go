package lan

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/internal/dump"
)

// The links of a router.
const (
	outside = "wan"
	inside  = "lan"
)

// router is the open namespace of the router of a home or cloud.
type router struct {
	*space
	place place
}

func (l *LAN) openRouter(p place) (router, error) {
	fd, err := linux.OpenNamespace(l.path(p.name))
	if err != nil {
		return router{}, fmt.Errorf("lab %s has no router for %s; run `peer lab up` again: %w", l.cfg.Name, p.name, err)
	}
	s, err := newSpace(fd, unix.NETLINK_NETFILTER)
	return router{s, p}, err
}

// homeRouter opens the router of machine n's home.
func (l *LAN) homeRouter(n int) (router, error) {
	p, ok := l.places().of(n)
	if !ok {
		return router{}, fmt.Errorf("machine %d of lab %s is in no home; create a lab with homes by `peer lab up --places`", n, l.cfg.Name)
	}
	if p.kind != home {
		return router{}, fmt.Errorf("machine %d of lab %s is in %s, not in a home; `peer lab status` shows the homes", n, l.cfg.Name, p.name)
	}
	return l.openRouter(p)
}

// Forget makes the router of machine n's home forget its mappings, as a restart does. New mappings get other ports.
func (l *LAN) Forget(n int) error {
	r, err := l.homeRouter(n)
	if err != nil {
		return err
	}
	defer r.close()

	if err := r.forget(); err != nil {
		return fmt.Errorf("clear the mappings of %s: %w", r.place.name, err)
	}
	return nil
}

// Renumber gives machine n's home another public address, and returns it. The router also forgets its mappings.
func (l *LAN) Renumber(n int) (netip.Addr, error) {
	r, err := l.homeRouter(n)
	if err != nil {
		return netip.Addr{}, err
	}
	defer r.close()

	taken := map[netip.Addr]bool{}
	for _, p := range l.places() {
		addr, err := l.Public(p.first)
		if err != nil {
			return netip.Addr{}, err
		}
		taken[addr] = true
	}
	next, err := r.renumber(taken)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("change the address of %s: %w", r.place.name, err)
	}
	return next, nil
}

// make creates the missing parts of the router. A home keeps its public address and its mappings.
func (r router) make(ctx context.Context, bridges *space) error {
	p := r.place
	if err := r.forward(); err != nil {
		return err
	}
	err := errors.Join(
		bridges.connect(ctx, cable{bridge: p.outerBridge(), port: p.name + "-wan", link: outside}, r.space),
		bridges.connect(ctx, cable{bridge: p.machineBridge(), port: p.name + "-lan", link: inside}, r.space),
	)
	if err != nil {
		return err
	}
	if err := r.translate(); err != nil {
		return fmt.Errorf("set the router's rules: %w", err)
	}
	if err := r.addAddress(inside, host(p.private(), routerHost)); err != nil {
		return err
	}

	if p.kind == cloud {
		var errs []error
		for n := p.first; n <= p.last; n++ {
			errs = append(errs, r.addPublic(host(publicRange, n)))
		}
		return errors.Join(errs...)
	}
	if _, err := r.public(); err == nil {
		return nil
	}
	return r.addPublic(host(publicRange, firstHome+p.index))
}

// addPublic adds a public address, and the default route that needs one.
func (r router) addPublic(addr netip.Prefix) error {
	if err := r.addAddress(outside, addr); err != nil {
		return err
	}
	return r.routeVia(host(publicRange, gatewayHost).Addr())
}

// public returns the public address of a home's router.
func (r router) public() (netip.Addr, error) {
	link, err := r.nl.LinkByName(outside)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("look up the link of %s: %w", r.place.name, err)
	}
	list, err := dump.Consistent(func() ([]netlink.Addr, error) { return r.nl.AddrList(link, netlink.FAMILY_V4) })
	if err != nil {
		return netip.Addr{}, fmt.Errorf("list the addresses of %s: %w", r.place.name, err)
	}
	if len(list) == 0 {
		return netip.Addr{}, fmt.Errorf("%s has no public address; run `peer lab up` again", r.place.name)
	}
	return netip.AddrFrom4([4]byte(list[0].IP.To4())), nil
}

// renumber replaces the public address with the next one that is not taken.
func (r router) renumber(taken map[netip.Addr]bool) (netip.Addr, error) {
	old, err := r.public()
	if err != nil {
		return netip.Addr{}, err
	}
	next := old
	for taken[next] {
		next = next.Next()
		if next == host(publicRange, gatewayHost).Addr() {
			next = host(publicRange, firstHome).Addr()
		}
	}

	link, err := r.nl.LinkByName(outside)
	if err != nil {
		return netip.Addr{}, err
	}
	if err := r.nl.AddrDel(link, &netlink.Addr{IPNet: ipNet(netip.PrefixFrom(old, publicRange.Bits()))}); err != nil {
		return netip.Addr{}, err
	}
	if err := r.addPublic(netip.PrefixFrom(next, publicRange.Bits())); err != nil {
		return netip.Addr{}, err
	}
	return next, r.forget()
}

// restarts returns how often the router has forgotten its mappings. The alias of its outside link holds the count.
func (r router) restarts() (int, error) {
	link, err := r.nl.LinkByName(outside)
	if err != nil || link.Attrs().Alias == "" {
		return 0, err
	}
	return strconv.Atoi(link.Attrs().Alias)
}

// forget moves the router to its next range of ports, and then deletes all mappings.
func (r router) forget() error {
	count, err := r.restarts()
	if err != nil {
		return err
	}
	link := &netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: outside}}
	if err := r.nl.LinkSetAlias(link, strconv.Itoa(count+1)); err != nil {
		return err
	}
	if err := r.translate(); err != nil {
		return err
	}
	return r.nl.ConntrackTableFlush(netlink.ConntrackTable)
}
