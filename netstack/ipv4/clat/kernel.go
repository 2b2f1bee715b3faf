package clat

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/nft"
)

// This file configures the kernel for the links. Every function is idempotent and changes only our
// own links, routes and table.

// openPodLink opens and sets up a pod's link. It also returns the MTU of the pod's Ethernet link.
func openPodLink(pod Pod, mtu int) (t *tun, carries int, err error) {
	err = linux.In(pod.Space, func() error {
		carries = ethernetMTU(mtu)
		if t, err = openTUN(PodLink); err != nil {
			return err
		}
		return setUpPod(mtu)
	})
	t, err = closeOnError(t, err)
	return t, carries, err
}

// ethernetMTU returns the MTU of the pod's Ethernet link, at most mtu. It returns mtu if there is
// no such link. The calling thread must be in the pod's namespace.
func ethernetMTU(mtu int) int {
	link, err := netlink.LinkByName(netstack.PodLink)
	if err != nil {
		return mtu
	}
	return max(minMTU, min(mtu, link.Attrs().MTU))
}

// setUpPod gives a pod's link its address and route. Its MTU leaves room for the larger IPv6
// header.
func setUpPod(mtu int) error {
	return linux.SetLink(netstack.Plan{
		Links:     []netstack.Link{{Name: PodLink, MTU: mtu - shrink}},
		Sysctls:   []netstack.Sysctl{{Key: "net/ipv6/conf/" + PodLink + "/disable_ipv6", Value: "1"}},
		Addresses: []netstack.Address{{Link: PodLink, Prefix: netip.PrefixFrom(PodAddress, 32)}},
		Routes:    []netstack.Route{{Prefix: netip.MustParsePrefix("0.0.0.0/0"), Link: PodLink}},
	})
}

// openMachineLink opens and sets up the machine's link.
func openMachineLink(cfg Config) (t *tun, err error) {
	err = linux.In(cfg.Machine, func() error {
		if t, err = openTUN(machineLink); err != nil {
			return err
		}
		return setUpMachine(cfg)
	})
	return closeOnError(t, err)
}

// setUpMachine sets up the machine's link, except for its routes. The kernel
// needs the address as the source of its own ICMP errors. The table comes first, so that nothing is
// forwarded without the firewall. Package linux turns forwarding on, after it has noted whether it was.
func setUpMachine(cfg Config) error {
	if err := setUpTable(); err != nil {
		return err
	}
	return linux.SetLink(netstack.Plan{
		Links: []netstack.Link{{Name: machineLink, MTU: cfg.MTU}},
		Sysctls: []netstack.Sysctl{
			{Key: "net/ipv6/conf/" + machineLink + "/disable_ipv6", Value: "0"},
			{Key: "net/ipv6/conf/" + machineLink + "/accept_ra", Value: "0"},
			{Key: "net/ipv6/conf/" + machineLink + "/addr_gen_mode", Value: "1"}, // no link-local address, and so no multicast
		},
		Addresses: []netstack.Address{{Link: machineLink, Prefix: netip.PrefixFrom(own, 32)}},
	})
}

func closeOnError(t *tun, err error) (*tun, error) {
	if err != nil && t != nil {
		return nil, errors.Join(err, t.close())
	}
	return t, err
}

// Purge deletes the link and the table that a Device with this configuration leaves on the machine.
func Purge(cfg Config) error {
	cfg = cfg.withDefaults()
	err := linux.In(cfg.Machine, func() error { return errors.Join(linux.DeleteLink(machineLink), withTable((*nft.Mirror).Purge)) })
	if err != nil {
		return fmt.Errorf("purge NAT64: %w", err)
	}
	return nil
}
