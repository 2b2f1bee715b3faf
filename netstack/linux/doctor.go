package linux

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/claims"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/firewall"
	"starling.dev/starling/netstack/linux/nft"
)

// Doctor looks for known problems that break the network of pods, or that block the ports of this
// machine's peer for other machines. It changes nothing.
func (n *Network) Doctor(ctx context.Context, peer []firewall.Port) ([]finding.Finding, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	n.mu.Lock()
	state, err := n.observe()
	plan := n.plan
	n.mu.Unlock()
	if err != nil {
		return nil, fmt.Errorf("examine the network: %w", err)
	}
	var found []finding.Finding
	uplinks, err := n.uplinks(state.links, state.defaults)
	if err != nil {
		found = append(found, netstack.Fault("uplink", err.Error(), "check `ip link` and the machine's cabling"))
	}
	found = append(found, n.checkIPv6(n.linksForIPv6(plan, state, uplinks))...)
	found = append(found, n.checkTransit()...)
	found = append(found, n.checkSysctls(uplinks)...)
	found = append(found, n.checkRange(state)...)
	found = append(found, n.checkNetworkd()...)
	err = Within(n.host.fd, func() error {
		found = append(found, checkRules(n.host, n.cfg.Cluster, state)...)
		return nil
	})
	if err != nil {
		return found, fmt.Errorf("examine the routing rules: %w", err)
	}
	connections, err := n.checkConntrack()
	if err != nil {
		return found, fmt.Errorf("examine connection tracking: %w", err)
	}
	found = append(found, connections...)
	dropped, err := n.checkFirewall(state, uplinks, peer)
	if err != nil {
		return found, fmt.Errorf("examine the firewall: %w", err)
	}
	return append(found, dropped...), nil
}

// firewallLinks returns the links that lead to the rest of the world, first that with the address of the first port.
func firewallLinks(state machineState, uplinks []string, peer []firewall.Port) (links []firewall.Link) {
	for _, a := range state.addresses {
		if len(peer) > 0 && a.Prefix.Addr() == peer[0].Address {
			uplinks = slices.Concat([]string{a.Link}, uplinks)
		}
	}
	for _, name := range uplinks {
		links = append(links, firewall.Link{Name: name, Index: state.byName[name]})
	}
	if index, ok := state.byName[netstack.TunnelLink]; ok && len(links) > 0 {
		links = append(links, firewall.Link{Name: netstack.TunnelLink, Index: index})
	}
	return links
}

func (n *Network) checkFirewall(state machineState, uplinks []string, peer []firewall.Port) (found []finding.Finding, err error) {
	conn, err := nft.Open(n.host.fd)
	if err != nil {
		return nil, err
	}
	err = Within(n.host.fd, func() (err error) {
		found, err = firewall.Check(conn, firewallLinks(state, uplinks, peer), peer)
		return err
	})
	return found, err
}

// Examine is like Doctor, for a machine without a running peer. It omits what a peer configures
// itself.
func Examine(ctx context.Context, peer []firewall.Port) ([]finding.Finding, error) {
	n, err := Observer()
	if errors.Is(err, ErrNoIPv6) {
		const sentence = "this kernel has no IPv6, which pods and machines need to reach each other"
		return []finding.Finding{netstack.Fault("ipv6", sentence, "boot it without ipv6.disable=1")}, nil
	}
	if err != nil {
		return nil, err
	}
	defer n.Close()
	found, err := n.Doctor(ctx, peer)
	return slices.DeleteFunc(found, func(f finding.Finding) bool { return f.Check == "forwarding" || f.Check == "networkd" }), err
}

// Observer returns the network of a machine without a running peer, for methods that change nothing. The caller must close it.
func Observer() (*Network, error) {
	var nobody [16]byte
	cluster := netstack.ClusterPrefix(nobody[:])
	own := netstack.MachinePrefix(cluster, nobody[:])
	return New(Config{Cluster: cluster, Own: own, Scope: "doctor", Log: slog.New(slog.DiscardHandler)})
}

// ClosedPorts returns those of some host ports that the machine's firewall closes to visitors; see [firewall.CheckPublished].
func ClosedPorts(n *Network, ports []firewall.Port) (closed map[firewall.Port][]finding.Finding, err error) {
	n.mu.Lock()
	state, err := n.observe()
	n.mu.Unlock()
	if err != nil {
		return nil, fmt.Errorf("examine the network: %w", err)
	}
	uplinks, _ := n.uplinks(state.links, state.defaults) // Doctor reports the error
	links := append(firewallLinks(state, uplinks, ports), firewall.Link{Name: "eth0"})

	conn, err := nft.Open(n.host.fd)
	if err != nil {
		return nil, err
	}
	err = Within(n.host.fd, func() (err error) {
		closed, err = firewall.CheckPublished(conn, links[0], ports)
		return err
	})
	return closed, err
}

// expectation is a setting with a bad value, and the value that repairs it.
type expectation struct {
	check, key, bad, why string
	good                 string
}

func (n *Network) checkSysctls(uplinks []string) []finding.Finding {
	var want []expectation
	for _, s := range claims.Sysctls() {
		if s.Without != "" {
			check, bad := "forwarding", "0"
			if s.Key == claims.NoLoopback6 {
				check, bad = "ipv6", "1"
			}
			want = append(want, expectation{check, s.Key, bad, s.Without, s.Value})
		}
	}
	if len(uplinks) > 1 {
		for _, link := range uplinks {
			key := "net/ipv4/conf/" + link + "/rp_filter"
			why := "uplink " + link + " drops IPv4 replies that arrive through another uplink"
			want = append(want, expectation{"rp_filter", key, "1", why, "2"})
		}
	}
	var keys []string
	for _, w := range want {
		keys = append(keys, w.key)
	}
	have := n.host.sysctls(keys)
	var found []finding.Finding
	for _, w := range want {
		if have[w.key] == w.bad {
			f := netstack.Fault(w.check, w.why, "run: sysctl -w "+netstack.Sysctl{Key: w.key, Value: w.good}.Setting())
			if w.check != "rp_filter" {
				f = netstack.CutOff(f, strings.HasPrefix(w.key, "net/ipv4/"))
			}
			found = append(found, f)
		}
	}
	return found
}

// linksForIPv6 returns the links on which pods need IPv6: those to machines without a tunnel, and in mode lan the uplinks.
// The plan may be nil.
func (n *Network) linksForIPv6(plan *netstack.RoutePlan, state machineState, uplinks []string) (links []string) {
	if n.cfg.Mode == Lan {
		return uplinks
	}
	if plan == nil {
		return nil
	}

	for _, r := range plan.Routes {
		if !r.Tunnel && !r.Optional && r.Prefix != plan.Own {
			links = append(links, onLink(r.Via, state, uplinks))
		}
	}
	slices.Sort(links)
	return slices.DeleteFunc(slices.Compact(links), func(link string) bool { return link == "" })
}

// checkIPv6 reports the uplinks that lack IPv6 although pods need it there. The peer does not turn it on, since that could give the
// machine a public address. The setting of "all" means nothing once it is written to each link.
func (n *Network) checkIPv6(uplinks []string) (found []finding.Finding) {
	for _, link := range uplinks {
		if n.host.isIPv6Disabled(link) {
			setting := netstack.Sysctl{Key: disableIPv6(link), Value: "0"}.Setting()
			f := netstack.Fault("ipv6", "IPv6 is disabled on uplink "+link+", so pods don't reach other machines",
				"add "+setting+" after the last disable_ipv6 in /etc/sysctl.conf or /etc/sysctl.d, and run: sysctl -w "+setting)
			found = append(found, netstack.CutOff(f, false))
		}
	}
	return found
}

// checkRange reports addresses of the machine that are in the pods' IPv4 range.
func (n *Network) checkRange(state machineState) []finding.Finding {
	var found []finding.Finding
	for _, a := range state.addresses {
		if a.Prefix.Addr().Is4() && podIPv4.Contains(a.Prefix.Addr()) {
			sentence := fmt.Sprintf("link %s has address %s, in the range %s that pods use on this machine", a.Link, a.Prefix, podIPv4)
			found = append(found, netstack.Fault("range", sentence, "give the link an address outside of this range, which can't be changed"))
		}
	}
	return found
}

// networkdSetting keeps systemd-networkd from removing routes that it did not set.
const networkdSetting = "ManageForeignRoutes=no"

// networkdFile is the file for the setting, relative to the file system's root.
const networkdFile = "etc/systemd/networkd.conf.d/starling.conf"

// networkdState exists if systemd-networkd has run since boot.
const networkdState = "run/systemd/netif/state"

// SetUpNetworkd writes the setting below root, which is "/" except in tests. It reports whether
// systemd-networkd must be restarted to apply it.
func SetUpNetworkd(root string) (restart bool, err error) {
	name := filepath.Join(root, networkdFile)
	text := "# Written by `peer install`: the routes to other machines and to pods are the peer's.\n[Network]\n" + networkdSetting + "\n"
	if have, err := os.ReadFile(name); err == nil && string(have) == text {
		return false, nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return false, fmt.Errorf("set up systemd-networkd: %w", err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		return false, fmt.Errorf("set up systemd-networkd: %w", err)
	}
	_, err = os.Stat(filepath.Join(root, networkdState))
	return err == nil, nil
}

// checkNetworkd reports a systemd-networkd that would remove our routes when it restarts. This
// matters only to a peer in the computer's own network namespace.
func (n *Network) checkNetworkd() []finding.Finding {
	if !n.inFirstNamespace() {
		return nil
	}
	if _, err := os.Stat("/" + networkdState); err != nil {
		return nil
	}
	files := []string{"/etc/systemd/networkd.conf", "/usr/lib/systemd/networkd.conf", "/run/systemd/networkd.conf"}
	for _, dir := range []string{"/etc", "/usr/lib", "/run"} {
		more, _ := filepath.Glob(dir + "/systemd/networkd.conf.d/*.conf")
		files = append(files, more...)
	}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err == nil && strings.Contains("\n"+string(b), "\n"+networkdSetting) {
			return nil
		}
	}
	remedy := `write "[Network]" and "` + networkdSetting + `" to /` + networkdFile + ", as `peer install` does"
	return []finding.Finding{netstack.Fault("networkd", "systemd-networkd removes the routes to other machines whenever it restarts", remedy)}
}

func (n *Network) inFirstNamespace() bool {
	var ours, first unix.Stat_t
	return unix.Fstat(n.host.fd, &ours) == nil && unix.Stat("/proc/1/ns/net", &first) == nil && ours.Ino == first.Ino
}
