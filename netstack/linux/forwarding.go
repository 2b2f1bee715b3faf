package linux

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"

	"starling.dev/starling/internal/claims"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/internal/dump"
	"starling.dev/starling/netstack/linux/nft"
)

// The settings that make a machine forward packets, which pods need.
const forwarding4, forwarding6 = claims.Forwarding4, claims.Forwarding6

// acceptRedirects is a setting that the kernel overwrites whenever forwarding4 changes.
const acceptRedirects = "net/ipv4/conf/all/accept_redirects"

// saveForwarding stores the original settings before the first apply since boot. Later values say nothing about the owner's wish:
// a VPN that restarts turns forwarding off, and finds it on again.
func (n *Network) saveForwarding() error {
	if _, err := os.Stat(n.cfg.Forwarding); err == nil || n.cfg.Forwarding == "" {
		return nil
	}
	raw, err := json.Marshal(n.host.sysctls([]string{forwarding4, forwarding6}))
	if err == nil {
		err = os.MkdirAll(filepath.Dir(n.cfg.Forwarding), 0o755)
	}
	if err == nil {
		err = os.WriteFile(n.cfg.Forwarding, raw, 0o600)
	}
	if err != nil {
		return fmt.Errorf("remember whether the machine forwards: %w", err)
	}
	return nil
}

// savedForwarding returns the original settings, or nil if none are stored.
func (n *Network) savedForwarding() (map[string]string, error) {
	raw, err := os.ReadFile(n.cfg.Forwarding)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var before map[string]string
	if err == nil {
		err = json.Unmarshal(raw, &before)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", n.cfg.Forwarding, err)
	}
	return before, nil
}

// transit returns the traffic that the machine would forward only because the peer turned forwarding on.
func (n *Network) transit(uplinks []string) (netstack.Transit, error) {
	if n.cfg.Router {
		return netstack.Transit{}, nil
	}
	before, err := n.savedForwarding()
	if err != nil || before == nil {
		return netstack.Transit{}, err
	}
	links, err := dump.Consistent(n.host.nl.LinkList)
	if err != nil {
		return netstack.Transit{}, fmt.Errorf("list links: %w", err)
	}
	return netstack.Transit{IPv4: before[forwarding4] == "0", IPv6: before[forwarding6] == "0", Bridges: bridges(links, uplinks)}, nil
}

// checkTransit reports the packets that the machine did not forward between its own networks. Any computer on the LAN can
// send some, so this is only advice.
func (n *Network) checkTransit() []finding.Finding {
	conn, err := nft.Open(n.host.fd)
	if err != nil {
		return nil // the check of the firewall reports that
	}
	table := &nftables.Table{Name: netstack.TableName, Family: nftables.TableFamilyINet}
	rules, _ := conn.GetRules(table, &nftables.Chain{Name: netstack.TransitChain}) // a router has no such chain

	var dropped uint64
	for _, rule := range rules {
		for _, e := range rule.Exprs {
			if counter, ok := e.(*expr.Counter); ok {
				dropped += counter.Packets
			}
		}
	}
	if dropped == 0 {
		return nil
	}

	sentence := fmt.Sprintf("the peer drops packets between the machine's own networks, %d so far, since it was the peer that "+
		"turned forwarding on", dropped)
	f := netstack.Fault("transit", sentence, "if the machine is a VPN gateway or a router, add --router to the flags of `peer install`")
	f.Severity, f.Advice = finding.Notice, true
	return []finding.Finding{f}
}

// bridges returns the bridges among the links, sorted by name.
func bridges(links []netlink.Link, uplinks []string) (list []netstack.Bridge) {
	wired := map[int]bool{} // bridges with a port that leads out of the machine
	for _, l := range links {
		if kind := l.Type(); kind != "veth" && kind != "tuntap" && kind != "dummy" {
			wired[l.Attrs().MasterIndex] = true
		}
	}
	for _, l := range links {
		if a := l.Attrs(); l.Type() == "bridge" {
			list = append(list, netstack.Bridge{Name: a.Name, Guests: !wired[a.Index] && !slices.Contains(uplinks, a.Name)})
		}
	}
	slices.SortFunc(list, func(a, b netstack.Bridge) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// restoreForwarding restores the settings. On a machine with a bridge it leaves them alone, because
// another program's containers or virtual machines may depend on them by now.
func (n *Network) restoreForwarding() error {
	before, err := n.savedForwarding()
	if err != nil {
		return fmt.Errorf("restore forwarding: %w", err)
	}
	if before == nil {
		return nil
	}
	links, err := dump.Consistent(n.host.nl.LinkList)
	if err != nil {
		return fmt.Errorf("list links: %w", err)
	}
	if slices.ContainsFunc(links, func(l netlink.Link) bool { return l.Type() == "bridge" }) {
		return os.Remove(n.cfg.Forwarding)
	}
	var settings []netstack.Sysctl
	for key, value := range before {
		settings = append(settings, netstack.Sysctl{Key: key, Value: value})
	}
	if value, ok := n.host.sysctls([]string{acceptRedirects})[acceptRedirects]; ok {
		settings = append(settings, netstack.Sysctl{Key: acceptRedirects, Value: value}) // last, because forwarding4 overwrites it
	}
	return errors.Join(n.host.setSysctls(settings), os.Remove(n.cfg.Forwarding))
}
