package podnet

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/ipv4/clat"
	"starling.dev/starling/netstack/linux"
)

// NAT64 is the machine's NAT64, which may be missing.
type NAT64 struct {
	Translator *clat.Device
	// untranslated is why this machine has no NAT64, or nil if it has one.
	untranslated atomic.Pointer[error]
	Network      *linux.Network
	log          *slog.Logger
}

// Build creates the machine's NAT64, which serves pods with `ipv4: clat`.
func (n *NAT64) Build(log *slog.Logger) (err error) {
	n.log = log
	n.Translator, err = clat.New(clat.Config{Log: log.With("part", "nat64")})
	return err
}

// Run runs the NAT64 until the context ends. If the NAT64 fails, the machine continues without it, and
// pods that ask for it get the cause as an error.
func (n *NAT64) Run(ctx context.Context) error {
	err := n.Translator.Run(ctx)
	if err != nil && ctx.Err() == nil {
		n.log.Warn("this machine has no NAT64, so pods with `ipv4: clat` can't run here until the peer is restarted", "error", err)
		n.untranslated.Store(&err)
	}
	return nil
}

// State describes the NAT64 and its counters.
func (n *NAT64) State() (string, error) {
	if why := n.untranslated.Load(); why != nil {
		return fmt.Sprintf("there is no nat64: %v\n", *why), nil
	}
	counts, hook, err := n.Translator.Fast()
	hook = cmp.Or(hook, "no hook: all of it by TUN")
	text := fmt.Sprintf("nat64 in the kernel (%s): IPv6 %d out %d in, IPv4 %d out %d in", hook, counts.Out6, counts.In6, counts.Out4, counts.In4)
	if refused := counts.Spoofed + counts.Refused; refused > 0 {
		text += fmt.Sprintf(", refused %d", refused)
	}
	lost := n.Translator.Lost()
	for _, reason := range slices.Sorted(maps.Keys(lost)) {
		text += fmt.Sprintf("\n  lost on the TUN links: %d %s", lost[reason], reason)
	}
	return text + "\n", err
}

// PodIPv4 returns the address by which IPv4 reaches a pod of this machine. own is false if the pod has no IPv4
// of its own, so that the NAT64 has to provide an address.
func (n *NAT64) PodIPv4(podID, mode string) (a netip.Addr, own bool) {
	switch mode {
	case netstack.IPv4None:
		return a, false
	case netstack.IPv4CLAT:
		if list := n.Translator.Addresses(podID); len(list) > 0 {
			a = list[0]
		}
		return a, true
	}
	return n.Network.PodIPv4(podID), true
}

// LeadIPv4 makes the NAT64 provide IPv4 addresses for targets that have none. It returns them by target.
func (n *NAT64) LeadIPv4(targets []netip.Addr) (map[netip.Addr]netip.Addr, error) {
	if why := n.untranslated.Load(); why != nil && len(targets) > 0 {
		return nil, *why
	}
	return n.Translator.Lead(targets)
}
