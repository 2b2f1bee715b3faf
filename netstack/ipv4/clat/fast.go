package clat

import (
	"errors"
	"fmt"
	"os"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/ipv4/fastpath"
	"starling.dev/starling/netstack/linux"
)

// fast returns the configuration of the translation inside the kernel.
func (c Config) fast() fastpath.Config {
	return fastpath.Config{Prefix: c.Prefix, IPv4: ipv4, Inside: PodAddress, MTU: c.MTU, NoTCX: c.NoTCX}
}

// openFast sets up the fast path if this kernel supports it. The caller holds mu.
func (d *Device) openFast() {
	if d.cfg.TUNOnly {
		return
	}
	err := linux.In(d.cfg.Machine, func() error {
		nat64, err := netlink.LinkByName(machineLink)
		if err != nil {
			return fmt.Errorf("find link %s: %w", machineLink, err)
		}
		path, err := fastpath.Load(d.cfg.fast(), nat64.Attrs().Index)
		if err != nil {
			return err
		}
		if err := path.Machine(nat64.Attrs().Index); err != nil {
			return errors.Join(err, path.Close())
		}
		d.pathMu.Lock()
		defer d.pathMu.Unlock()
		d.path = path
		return nil
	})
	if err != nil {
		d.cfg.Log.Warn("no fast path for IPv4 on this kernel: all packets go through the TUN links", "error", err)
		return
	}
	d.cfg.Log.Info("IPv4 has a fast path in the kernel", "hook", d.path.Hook())
}

// closeFast closes the fast path, which continues in the kernel.
func (d *Device) closeFast() error {
	d.pathMu.Lock()
	defer d.pathMu.Unlock()
	path := d.path
	d.path = nil
	if path == nil {
		return nil
	}
	return path.Close()
}

// rehook attaches the fast path to the machine's link again. It runs in the machine's namespace.
func (d *Device) rehook() error {
	d.pathMu.RLock()
	defer d.pathMu.RUnlock()
	if d.path == nil {
		return nil
	}
	nat64, err := netlink.LinkByName(machineLink)
	if err != nil {
		return fmt.Errorf("find link %s: %w", machineLink, err)
	}
	return d.path.Machine(nat64.Attrs().Index)
}

// hasten puts a pod on the fast path, or restores it there. If that fails, the pod's packets take
// the TUN links. It takes some milliseconds: the kernel waits until the program that it replaces is
// no longer in use. The caller must not hold mu.
func (d *Device) hasten(p *pod) {
	d.pathMu.RLock()
	defer d.pathMu.RUnlock()
	p.fastMu.Lock()
	defer p.fastMu.Unlock()
	if d.path == nil || p.gone {
		return
	}
	if err := d.fasten(p); err != nil {
		d.cfg.Log.Warn("a pod has no fast path for IPv4: it goes through the TUN links", "pod", p.ID, "error", err)
	}
}

func (d *Device) fasten(p *pod) error {
	at := fastpath.Pod{Address: p.Address, Native: p.native, Behind: p.behind}
	var clatLink, ethLink int
	err := linux.In(p.Space, func() error {
		eth, err := netlink.LinkByName(netstack.PodLink)
		if err != nil {
			return fmt.Errorf("find the pod's link %s: %w", netstack.PodLink, err)
		}
		inner, err := netlink.LinkByName(PodLink)
		if err != nil {
			return fmt.Errorf("find the pod's link %s: %w", PodLink, err)
		}
		ethLink, clatLink = eth.Attrs().Index, inner.Attrs().Index
		at.Link, at.PodMAC, at.MTU = eth.Attrs().ParentIndex, eth.Attrs().HardwareAddr, eth.Attrs().MTU
		return acceptOtherWays()
	})
	if err != nil {
		return err
	}
	err = linux.In(d.cfg.Machine, func() error {
		host, err := netlink.LinkByIndex(at.Link)
		if err != nil {
			return fmt.Errorf("find the machine's end of the pod's link: %w", err)
		}
		at.MachineMAC, at.MTU = host.Attrs().HardwareAddr, min(host.Attrs().MTU, at.MTU)
		if len(at.MachineMAC) != 6 || len(at.PodMAC) != 6 {
			return fmt.Errorf("link %s is not an Ethernet link", host.Attrs().Name)
		}
		if p.fast != nil && p.fast.Link != at.Link {
			if err := d.path.Remove(*p.fast); err != nil {
				return err
			}
		}
		return d.path.Add(at)
	})
	if err != nil {
		return err
	}
	moved := p.fast == nil || p.fast.Link != at.Link || p.fast.MTU != at.MTU
	p.fast = &at
	return linux.In(p.Space, func() error {
		if hooked, err := d.path.Hooked(clatLink); err != nil || hooked && !moved {
			return err
		}
		return d.path.Inside(at, clatLink, ethLink)
	})
}

// acceptOtherWays lets a pod receive IPv4 packets on its Ethernet link, where answers arrive,
// although it sends them on the other link.
func acceptOtherWays() error {
	return linux.SetLink(netstack.Plan{
		Links: []netstack.Link{{Name: netstack.PodLink}},
		Sysctls: []netstack.Sysctl{ // the larger value applies
			{Key: "net/ipv4/conf/all/rp_filter", Value: "0"},
			{Key: "net/ipv4/conf/" + netstack.PodLink + "/rp_filter", Value: "0"},
		},
	})
}

// slow removes a pod from the fast path before the pod is removed. The program at the machine's end
// of its link stays, and ignores pods that it does not know.
func (d *Device) slow(p *pod) error {
	d.pathMu.RLock()
	defer d.pathMu.RUnlock()
	p.fastMu.Lock()
	defer p.fastMu.Unlock()
	p.gone = true
	if d.path == nil || p.fast == nil {
		return nil
	}
	return d.path.Remove(*p.fast)
}

// Fast returns how many packets have taken the fast path, and the kind of hook that it uses. hook
// is empty if there is no fast path.
func (d *Device) Fast() (counts fastpath.Counts, hook string, err error) {
	d.pathMu.RLock()
	defer d.pathMu.RUnlock()
	if d.path == nil {
		return counts, "", nil
	}
	counts, err = d.path.Counts()
	return counts, d.path.Hook(), err
}

// Unlink deletes what an earlier process may have left in a pod that no longer needs IPv4, and at
// the machine's end of its link. space is the path of the pod's namespace, which may not exist.
func (d *Device) Unlink(space string) error {
	host := 0
	err := linux.In(space, func() error {
		if eth, err := netlink.LinkByName(netstack.PodLink); err == nil {
			host = eth.Attrs().ParentIndex
		}
		return linux.DeleteLink(PodLink)
	})
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil && host != 0 {
		err = linux.In(d.cfg.Machine, func() error { return fastpath.Unhook(host, d.cfg.NoTCX) })
	}
	if err != nil {
		return fmt.Errorf("take a pod's IPv4 link away: %w", err)
	}
	return nil
}
