package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"

	"starling.dev/starling/daemon/follower"
	"starling.dev/starling/host"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/clat"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/relay"
	"starling.dev/starling/netstack/wireguard"
)

// nat64 is the machine's NAT64, which may be missing.
type nat64 struct {
	translator *clat.Device
	// untranslated is why this machine has no NAT64, or nil if it has one.
	untranslated atomic.Pointer[error]
	network      *linux.Network
	log          *slog.Logger
}

// build creates the machine's NAT64, which serves pods with `ipv4: clat`.
func (n *nat64) build(log *slog.Logger) (err error) {
	n.log = log
	n.translator, err = clat.New(clat.Config{Log: log.With("part", "nat64")})
	return err
}

// Run runs the NAT64 until the context ends. If the NAT64 fails, the machine continues without it, and
// pods that ask for it get the cause as an error.
func (n *nat64) Run(ctx context.Context) error {
	err := n.translator.Run(ctx)
	if err != nil && ctx.Err() == nil {
		n.log.Warn("this machine has no NAT64, so pods with `ipv4: clat` can't run here", "error", err)
		n.untranslated.Store(&err)
	}
	return nil
}

// translationState describes the NAT64 and its counters.
func (n serverNetwork) translationState() (string, error) {
	if why := n.d.nat64.untranslated.Load(); why != nil {
		return fmt.Sprintf("there is no nat64: %v\n", *why), nil
	}
	counts, hook, err := n.d.nat64.translator.Fast()
	hook = cmp.Or(hook, "no hook: all of it by TUN")
	text := fmt.Sprintf("nat64 in the kernel (%s): IPv6 %d out %d in, IPv4 %d out %d in", hook, counts.Out6, counts.In6, counts.Out4, counts.In4)
	if refused := counts.Spoofed + counts.Refused; refused > 0 {
		text += fmt.Sprintf(", refused %d", refused)
	}
	lost := n.d.nat64.translator.Lost()
	for _, reason := range slices.Sorted(maps.Keys(lost)) {
		text += fmt.Sprintf("\n  lost on the TUN links: %d %s", lost[reason], reason)
	}
	return text + "\n", err
}

// repairNetwork restores the parts of the machine's network that linux.Network doesn't manage.
func (d *Daemon) repairNetwork() error {
	d.inventory.checkLAN(context.Background())
	return errors.Join(d.nat64.translator.Repair(), d.tunnels.Repair(), d.follower.Repair(context.Background()))
}

// podIPv4 returns the address by which IPv4 reaches a pod of this machine. own is false if the pod has no IPv4
// of its own, so that the NAT64 has to provide an address.
func (n *nat64) podIPv4(podID, mode string) (a netip.Addr, own bool) {
	switch mode {
	case host.IPv4None:
		return a, false
	case host.IPv4CLAT:
		if list := n.translator.Addresses(podID); len(list) > 0 {
			a = list[0]
		}
		return a, true
	}
	return n.network.PodIPv4(podID), true
}

// leadIPv4 makes the NAT64 provide IPv4 addresses for targets that have none. It returns them by target.
func (n *nat64) leadIPv4(targets []netip.Addr) (map[netip.Addr]netip.Addr, error) {
	if why := n.untranslated.Load(); why != nil && len(targets) > 0 {
		return nil, *why
	}
	return n.translator.Lead(targets)
}

// podNetwork is the machine's network, with a NAT64 for pods that have no IPv4 address of their own.
type podNetwork struct {
	*linux.Network
	translator *clat.Device
	// failed is why the machine has no NAT64, or nil if it has one.
	failed   *atomic.Pointer[error]
	tunnels  *wireguard.Device
	follower *follower.Follower
	claims   claims
	log      *slog.Logger
}

var _ host.Network = podNetwork{}

// Attach connects the pod, and adds or removes its translator.
func (n podNetwork) Attach(ctx context.Context, pod host.PodNetwork) (string, error) {
	// The policies for the pod must be in force before its first packet.
	if err := n.follower.Guard(ctx); err != nil {
		return "", fmt.Errorf("guard pod %s: %w", pod.Name, err)
	}
	if err := n.follower.AdmitPorts(pod); err != nil {
		return "", err
	}
	if pod.IPv4 != host.IPv4CLAT {
		err := errors.Join(n.translator.Remove(pod.ID), n.translator.Unlink(n.NamespacePath(pod.ID)))
		if err != nil {
			return "", err
		}
		return n.connect(ctx, pod)
	}
	if err := n.failed.Load(); err != nil {
		return "", fmt.Errorf("pod %s asks for `ipv4: clat`: %w", pod.Name, *err)
	}
	path, err := n.connect(ctx, pod)
	if err != nil {
		return "", err
	}
	if err := n.translator.Add(clat.Pod{ID: pod.ID, Space: path, Address: pod.Address}); err != nil {
		return "", err
	}
	// The policies know a translated pod by its addresses in the NAT64, which it has only now.
	if err := n.follower.Guard(ctx); err != nil {
		return "", fmt.Errorf("guard pod %s: %w", pod.Name, err)
	}
	if len(pod.HostPorts) > 0 {
		n.follower.Relead()
	}
	return path, nil
}

// connect creates the pod's network, and prepares it for the relay.
func (n podNetwork) connect(ctx context.Context, pod host.PodNetwork) (string, error) {
	path, err := n.Network.Attach(ctx, pod)
	if err != nil {
		return path, err
	}
	if err := relay.Steer(path, pod.IPv4Names, netstack.PodLink, "lo"); err != nil {
		n.log.Warn("programs that listen on 0.0.0.0 only can't be reached", "pod", pod.Name, "error", err)
	}
	return path, nil
}

// Detach disconnects the pod and removes its translator.
func (n podNetwork) Detach(ctx context.Context, podID string) error {
	return errors.Join(n.translator.Remove(podID), n.Network.Detach(ctx, podID))
}
