package wireguard

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/wgctrl"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// errNoKernel means that this kernel does not support WireGuard.
var errNoKernel = errors.New("the kernel has no WireGuard")

// kernel is the kernel's WireGuard device.
type kernel struct {
	link string
	ctl  *wgctrl.Client
}

// InKernel reports whether this machine has the kernel's device. An earlier process may have created it.
func InKernel() bool {
	link, err := netlink.LinkByName(netstack.TunnelLink)
	return err == nil && link.Type() == "wireguard"
}

// KernelPort returns the port of the kernel's device, which outlives its peer, or 0 if there is none.
func KernelPort() uint16 {
	ctl, err := wgctrl.New()
	if err != nil {
		return 0
	}
	defer ctl.Close()

	device, err := ctl.Device(netstack.TunnelLink)
	if err != nil {
		return 0
	}
	return uint16(device.ListenPort)
}

// openKernel creates the device, or adopts the one of an earlier process.
func openKernel(link string) (backend, error) {
	attrs := netlink.NewLinkAttrs()
	attrs.Name = link
	err := netlink.LinkAdd(&netlink.Wireguard{LinkAttrs: attrs})
	switch {
	case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENODEV):
		return nil, errNoKernel
	case err != nil && !errors.Is(err, unix.EEXIST):
		return nil, fmt.Errorf("make link %s: %w", link, err)
	}
	ctl, err := wgctrl.New()
	if err != nil {
		return nil, fmt.Errorf("connect to the kernel's WireGuard: %w", err)
	}
	if _, err := ctl.Device(link); err != nil {
		return nil, errors.Join(fmt.Errorf("link %s is not a WireGuard device: %w; delete it, or disable the program that creates it", link, err), ctl.Close())
	}
	return &kernel{link, ctl}, nil
}

func (k *kernel) kind() string { return "kernel" }

func (k *kernel) alive() bool {
	_, err := k.ctl.Device(k.link)
	return err == nil
}

func (k *kernel) close() error { return k.ctl.Close() }

func (k *kernel) remove() error { return errors.Join(k.ctl.Close(), linux.DeleteLink(k.link)) }

func (k *kernel) configure(private Key, port uint16, changes []change) error {
	cfg := wgtypes.Config{PrivateKey: &private, Peers: kernelPeers(changes)}
	if port != 0 {
		cfg.ListenPort = new(int(port))
	}
	if err := k.ctl.ConfigureDevice(k.link, cfg); err != nil {
		return fmt.Errorf("configure link %s: %w", k.link, err)
	}
	return nil
}

// kernelPeers converts changes to the kernel's configuration.
func kernelPeers(changes []change) (list []wgtypes.PeerConfig) {
	every := keepalive
	for _, c := range changes {
		if c.Remove {
			list = append(list, wgtypes.PeerConfig{PublicKey: c.Public, Remove: true})
			continue
		}
		p := wgtypes.PeerConfig{PublicKey: c.Public, PersistentKeepaliveInterval: &every}
		if c.Endpoint.IsValid() {
			p.Endpoint = net.UDPAddrFromAddrPort(c.Endpoint)
		}
		for _, prefix := range c.Prefixes {
			p.AllowedIPs = append(p.AllowedIPs, net.IPNet{
				IP: prefix.Addr().AsSlice(), Mask: net.CIDRMask(prefix.Bits(), prefix.Addr().BitLen()),
			})
		}
		list = append(list, p)
	}
	return list
}

func (k *kernel) peers() (list []state, err error) {
	device, err := k.ctl.Device(k.link)
	if err != nil {
		return nil, fmt.Errorf("read link %s: %w", k.link, err)
	}
	for _, p := range device.Peers {
		s := state{Public: p.PublicKey, Sent: uint64(p.TransmitBytes), Received: uint64(p.ReceiveBytes)}
		if p.Endpoint != nil {
			at := p.Endpoint.AddrPort()
			s.Endpoint = netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
		}
		for _, allowed := range p.AllowedIPs {
			if prefix, err := netip.ParsePrefix(allowed.String()); err == nil {
				s.Prefixes = append(s.Prefixes, prefix)
			}
		}
		if !p.LastHandshakeTime.IsZero() && p.LastHandshakeTime.After(time.Unix(0, 0)) {
			s.Handshake = p.LastHandshakeTime
		}
		list = append(list, s)
	}
	return list, nil
}
