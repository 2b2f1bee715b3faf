package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/internal/pressure"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/firewall"
	"starling.dev/starling/netstack/site"
	"starling.dev/starling/netstack/wireguard"
)

// Examine reports problems on this machine that would keep a peer from working. It is used when no peer runs.
func Examine(ctx context.Context) (*apiv1.DoctorResponse, error) {
	out := &apiv1.DoctorResponse{View: &apiv1.View{Machine: "this machine"}}
	tunnels := firewall.Port{Protocol: "udp", Number: wireguard.DefaultPort, Address: netip.IPv4Unspecified()}
	list, err := linux.Examine(ctx, append(peerPorts(Config{}.withDefaults(), tunnels.Address), tunnels))
	out.Findings = append(networkFindings(list), cgroupFindings(os.DirFS(cgroupRoot))...)
	out.Findings = append(out.Findings, takenPorts(peerPorts(Config{}.withDefaults(), netip.IPv6Unspecified()))...)
	if r, err := pressure.RoomIn(filepath.Dir(DefaultData)); err == nil && r.Lacks(false) != "" {
		out.Findings = append(out.Findings, &apiv1.Finding{
			What: "disk", Rule: "the disk of " + DefaultData + " has almost no free " + r.Lacks(false), Remedy: "free some space there",
		})
	}
	if cloned := CheckClone(Config{}); cloned != nil {
		out.Findings = append(out.Findings, &apiv1.Finding{What: "clone", Rule: cloned.Error(), Remedy: "choose one of the two computers"})
	}
	if kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease"); tooOld(string(kernel)) {
		out.Findings = append(out.Findings, &apiv1.Finding{What: "kernel", Rule: "Linux " + strings.TrimSpace(string(kernel)) + " is older than 6.1", Remedy: "install a newer kernel"})
	}
	return out, err
}

func networkFindings(list []linux.Finding) (out []*apiv1.Finding) {
	for _, f := range list {
		severity := finding.Warning
		if f.CutsOff {
			severity = finding.Critical
		}

		found := &apiv1.Finding{What: f.Check, Rule: f.Problem, Remedy: f.Remedy, Fix: f.Fix, Severity: severity.String()}
		if effects := effectsOf(f); effects != "" {
			found.Code, found.Figures = finding.MachineCheck, map[string]string{finding.FigureCheck: f.Check, finding.FigureExplains: effects}
			if f.Other != "" {
				found.Figures[finding.FigureOtherEnd] = f.Other
			}
		}
		out = append(out, found)
	}
	return out
}

// effectsOf returns the [finding.FigureExplains] of a fault of the network, or "".
func effectsOf(f linux.Finding) string {
	var effects []string
	cutsAll := f.CutsOff && !f.IPv4
	if f.Other != "" || cutsAll {
		effects = append(effects, finding.ExplainsHangs)
	}
	if cutsAll {
		effects = append(effects, finding.ExplainsUnanswered)
	}
	if f.Lookups {
		effects = append(effects, finding.ExplainsLookups)
	}
	return strings.Join(effects, ",")
}

// permitted reports whether the peer's sandbox leaves it a capability. The unit of 0.1.0 withholds those for confining others.
// `peer upgrade` keeps that unit, so their lack is no fault.
func permitted(capability uintptr) bool {
	has, err := unix.PrctlRetInt(unix.PR_CAPBSET_READ, capability, 0, 0, 0)
	return err == nil && has == 1
}

// siteFindings reports a process for sites that has kept privileges, although it was permitted to change its user.
func siteFindings(r site.Report) []*apiv1.Finding {
	if r.Unconfined == "" || !permitted(unix.CAP_SETUID) {
		return nil
	}
	return []*apiv1.Finding{{
		What: "site process", Severity: finding.Notice.String(),
		Rule:   "the process that serves sites keeps privileges: " + r.Unconfined,
		Remedy: "the peer also needs CAP_SETGID and CAP_SYS_CHROOT; check its sandbox with `systemctl cat starling`",
	}}
}

// appArmorFindings reports a machine that has AppArmor but not the profile of containers, although the peer or its unit
// should have loaded it. A unit that permits CAP_SETUID also loads the profile.
func appArmorFindings(failed error) []*apiv1.Finding {
	if failed == nil || (!permitted(unix.CAP_MAC_ADMIN) && !permitted(unix.CAP_SETUID)) {
		return nil
	}
	return []*apiv1.Finding{{
		What: "AppArmor", Severity: finding.Notice.String(),
		Rule:   "new containers get no AppArmor profile: " + failed.Error(),
		Remedy: "check AppArmor with `aa-status`, and restart the peer, which loads the profile",
	}}
}

func tooOld(kernel string) bool {
	var major, minor int
	_, err := fmt.Sscanf(kernel, "%d.%d", &major, &minor)
	return err == nil && slices.Compare([]int{major, minor}, []int{6, 1}) < 0
}

// takenPorts reports the ports that other programs use.
func takenPorts(ports []firewall.Port) (found []*apiv1.Finding) {
	for _, p := range ports {
		var l io.Closer
		var err error
		if at := fmt.Sprint(":", p.Number); p.Protocol == "udp" {
			l, err = net.ListenPacket(p.Protocol, at)
		} else {
			l, err = net.Listen(p.Protocol, at)
		}
		if err == nil {
			l.Close()
		} else if errors.Is(err, unix.EADDRINUSE) {
			found = append(found, &apiv1.Finding{
				What: "port", Rule: fmt.Sprintf("another program uses %s port %d", p.Protocol, p.Number),
				Remedy: fmt.Sprintf("find it with `ss -lnp 'sport = :%d'`, and stop it", p.Number),
			})
		}
	}
	return found
}

// peerPorts returns the ports at which other machines reach a peer.
func peerPorts(cfg Config, at netip.Addr) []firewall.Port {
	return []firewall.Port{{Protocol: "udp", Number: cfg.GossipPort, Address: at}, {Protocol: "tcp", Number: cfg.StreamPort, Address: at}}
}

// ports returns the ports at which other machines and visitors reach this machine.
func (n serverNetwork) ports() (list []firewall.Port) {
	var at netip.Addr
	if a := n.d.facts.address.Load(); a != nil {
		at = *a
	}
	own := peerPorts(n.d.cfg, at)
	if facts, on := n.d.tunnels.Facts(); on {
		own = append(own, firewall.Port{Protocol: "udp", Number: facts.Port, Address: at})
	}
	list = slices.Clone(own)
	for _, m := range n.d.follower.Directory().Machines() {
		for _, p := range own {
			if m.Name != n.d.home.selfKey().Name && m.Address.IsValid() {
				p.From = m.Address
				list = append(list, p)
			}
		}
	}

	pods := n.d.facts.cluster
	if lan := n.d.facts.lanKnown.Load(); lan != nil {
		pods = *lan
	}
	sites, forwards := n.d.follower.OpenPorts()
	for _, number := range sites {
		list = append(list, firewall.Port{Protocol: "tcp", Number: number, Address: at, Site: true, Pods: pods})
	}
	if forwards {
		list = append(list, firewall.Port{Protocol: "tcp", Pods: pods})
	}
	return append(list, metricsPorts(n.d.metrics.Settings())...)
}

// machinesAlive returns the names of the machines that answer this one.
func (n serverNetwork) machinesAlive() (names []string) {
	for _, m := range n.d.follower.Directory().Machines() {
		if !m.Doubtful && !m.Silent {
			names = append(names, m.Name)
		}
	}
	return names
}
