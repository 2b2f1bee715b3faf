package lan

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/internal/dump"
)

const (
	bridgeName = "lan0"
	eth0       = "eth0"
)

// space is an open network namespace.
type space struct {
	fd int
	nl *netlink.Handle
}

// open opens a namespace of the LAN, and creates it if it does not exist.
func (l *LAN) open(part string) (*space, error) {
	fd, _, err := linux.MakeNamespace(l.path(part))
	if err != nil {
		return nil, err
	}
	return newSpace(fd)
}

// newSpace returns a space for the namespace open at fd. Its close method closes fd. It speaks
// the netlink family for routing, and the given ones.
func newSpace(fd int, families ...int) (*space, error) {
	nl, err := netlink.NewHandleAt(netns.NsHandle(fd), append(families, unix.NETLINK_ROUTE)...)
	if err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}
	return &space{fd, nl}, nil
}

func (s *space) close() {
	s.nl.Close()
	unix.Close(s.fd)
}

// makeBridge makes a bridge. It forwards frames without the netfilter of its own namespace, and
// floods multicast like an unmanaged switch.
func (s *space) makeBridge(name string) error {
	attrs := netlink.NewLinkAttrs()
	attrs.Name = name
	attrs.Flags = net.FlagUp
	snooping := false
	err := s.nl.LinkAdd(&netlink.Bridge{LinkAttrs: attrs, MulticastSnooping: &snooping})
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	return s.sysctls(map[string]string{
		"net/bridge/bridge-nf-call-iptables":      "0",
		"net/bridge/bridge-nf-call-ip6tables":     "0",
		"net/bridge/bridge-nf-call-arptables":     "0",
		"net/ipv6/conf/default/disable_ipv6":      "1",
		"net/ipv6/conf/all/disable_ipv6":          "1",
		"net/ipv6/conf/" + name + "/disable_ipv6": "1",
	})
}

// sysctls writes settings. It skips those that the kernel lacks, such as bridge netfilter.
func (s *space) sysctls(values map[string]string) error {
	return linux.Within(s.fd, func() error {
		for key, value := range values {
			err := os.WriteFile("/proc/sys/"+key, []byte(value), 0o644)
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				return fmt.Errorf("set sysctl: %w", err)
			}
		}
		return nil
	})
}

// cable is a pair of links between a bridge and another namespace.
type cable struct {
	bridge string
	port   string           // name of the end at the bridge
	link   string           // name of the other end
	mac    net.HardwareAddr // of the other end; random if nil
}

// addPort connects a machine to a bridge, unless it is connected already.
func (s *space) addPort(c cable, machine *space) (fresh bool, err error) {
	have, err := s.nl.LinkByName(c.port)
	if err == nil {
		if _, err := machine.nl.LinkByName(c.link); err == nil {
			return false, nil
		}
		if err := s.nl.LinkDel(have); err != nil {
			return false, fmt.Errorf("delete an unused port: %w", err)
		}
	}
	bridge, err := s.nl.LinkByName(c.bridge)
	if err != nil {
		return false, fmt.Errorf("look up the bridge: %w", err)
	}
	attrs := netlink.NewLinkAttrs()
	attrs.Name = c.port
	attrs.MasterIndex = bridge.Attrs().Index
	veth := netlink.NewVeth(attrs)
	veth.PeerName, veth.PeerHardwareAddr = c.link, c.mac
	veth.PeerNamespace = netlink.NsFd(machine.fd)
	if err := s.nl.LinkAdd(veth); err != nil {
		return false, fmt.Errorf("add a port to the bridge: %w", err)
	}
	return true, s.setPort(c.port, true)
}

func (s *space) setPort(name string, up bool) error {
	link, err := s.nl.LinkByName(name)
	if err != nil {
		return err
	}
	if up {
		return s.nl.LinkSetUp(link)
	}
	return s.nl.LinkSetDown(link)
}

func (s *space) deletePorts() error {
	links, err := dump.Consistent(s.nl.LinkList)
	if err != nil {
		return fmt.Errorf("list the ports of the bridge: %w", err)
	}
	var errs []error
	for _, l := range links {
		if l.Type() == "veth" || l.Type() == "bridge" || l.Type() == "tuntap" {
			if err := s.nl.LinkDel(l); !errors.Is(err, unix.ENODEV) { // the end of a pair goes with the other
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

// configure gives a machine its addresses. It sets a default route only in a place, because a plain
// LAN leads nowhere else.
func (s *space) configure(node Node) error {
	err := s.sysctls(map[string]string{
		"net/ipv6/conf/all/disable_ipv6":  "0",
		"net/ipv6/conf/eth0/disable_ipv6": "0",
		"net/ipv6/conf/eth0/accept_dad":   "0",
		"net/ipv6/conf/eth0/accept_ra":    "0",
	})
	if err != nil {
		return err
	}
	for _, name := range []string{"lo", eth0} {
		if err := s.setPort(name, true); err != nil {
			return fmt.Errorf("set %s up: %w", name, err)
		}
	}
	if node.IPv6.IsValid() {
		if err := s.addAddress(eth0, node.IPv6); err != nil {
			return err
		}
	}
	if err := s.addAddress(eth0, node.IPv4); err != nil || !node.Gateway.IsValid() {
		return err
	}
	return s.routeVia(node.Gateway)
}

func (s *space) addAddress(name string, p netip.Prefix) error {
	link, err := s.nl.LinkByName(name)
	if err != nil {
		return fmt.Errorf("look up %s: %w", name, err)
	}
	addr := &netlink.Addr{IPNet: ipNet(p)}
	if p.Addr().Is6() {
		addr.Flags = unix.IFA_F_NODAD
	}
	if err := s.nl.AddrReplace(link, addr); err != nil {
		return fmt.Errorf("set address %s: %w", p, err)
	}
	return nil
}

// routeVia sets the default route.
func (s *space) routeVia(gateway netip.Addr) error {
	if err := s.nl.RouteReplace(&netlink.Route{Gw: gateway.AsSlice()}); err != nil {
		return fmt.Errorf("set the default route: %w", err)
	}
	return nil
}

// blackhole drops packets for a range, without an answer.
func (s *space) blackhole(p netip.Prefix) error {
	if err := s.nl.RouteReplace(&netlink.Route{Dst: ipNet(p), Type: unix.RTN_BLACKHOLE}); err != nil {
		return fmt.Errorf("set the route for %s: %w", p, err)
	}
	return nil
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}
