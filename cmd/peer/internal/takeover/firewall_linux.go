package takeover

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/firewall"
)

// keepOpen returns the edit that exempts ports from this machine's firewall, or nothing. Docker's ports pass the firewall, so
// clients may rely on a port that it closes. The other ports obey it from now on, as do all on other machines.
func (t *Takeover) keepOpen(ctx context.Context, p *Plan) ([]*apiv1.Edit, error) {
	machines, err := t.Peer.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	if err != nil {
		return nil, err
	}
	isOld := func(m *apiv1.Object) bool { return level.Lacks(m.GetStatus(), level.Privacy) && !m.GetDeleting() }
	if slices.ContainsFunc(machines.GetObjects(), isOld) {
		return nil, nil // the end of the upgrade exempts all ports
	}

	uses := p.dockerPorts(t.machine)
	closed, err := closedPorts(slices.Collect(maps.Keys(uses)))
	if err != nil || len(closed) == 0 {
		return nil, err
	}

	var entries []string
	for port := range closed {
		entries = append(entries, uses[port].String())
	}
	entries = slices.Compact(slices.Sorted(slices.Values(entries)))
	key := exemption.Key(p.project.Namespace, exemption.PastFirewall)
	t.Say("as in Docker, %s stays open past the firewall, until `peer delete %s`", strings.Join(entries, " and "), key)

	fields := api.Fields{exemption.FieldCovers: api.List(entries...)}
	return []*apiv1.Edit{{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(key), Fields: fields}}, nil
}

// checkSitePorts fails if the firewall closes a port that Docker has open, and that sites take over.
func (t *Takeover) checkSitePorts(p *Plan) error {
	var ports []firewall.Port
	for _, number := range []uint16{80, 443} {
		isOpen := slices.ContainsFunc(t.own, func(c docker.Container) bool { return c.Publishes(fmt.Sprint(number)) })
		if isOpen && slices.ContainsFunc(p.edits, isSite) {
			ports = append(ports, firewall.Port{Protocol: netstack.ProtocolTCP, Number: number, Address: netip.IPv4Unspecified()})
		}
	}

	closed, err := closedPorts(ports)
	var commands []string
	for _, port := range ports {
		for _, by := range closed[port] {
			commands = append(commands, by.Remedy.Command)
		}
	}
	if len(commands) > 0 && !t.AllowUnreachable {
		return fmt.Errorf("the firewall closes the ports of sites, which Docker has open; run: %s", strings.Join(commands, " && "))
	}
	return err
}

// dockerPorts returns the host ports that Docker has too, as any visitor of either family asks for them, with their uses.
func (p *Plan) dockerPorts(machine string) map[firewall.Port]exemption.Use {
	visitors := []netip.Addr{netip.MustParseAddr("203.0.113.9"), netip.MustParseAddr("2001:db8:ffff::9")}
	uses := map[firewall.Port]exemption.Use{}
	for name, replicas := range p.containers {
		workload := p.project.Services[name].Workload
		for _, run := range pod.HostRuns(p.fields(workload)) {
			for protocol, number := range boundIn(replicas[0], run) {
				for _, from := range visitors {
					port := firewall.Port{Protocol: protocol, Number: number, Address: from, From: from}
					uses[port] = exemption.OnMachine(workload, run, machine)
				}
			}
		}
	}
	return uses
}

// boundIn returns the lowest port of a run that Docker publishes for a container, by protocol.
func boundIn(c docker.Container, run pod.PortRun) map[string]uint16 {
	lowest := map[string]uint16{}
	for target, bindings := range c.HostConfig.PortBindings {
		_, protocol, _ := strings.Cut(target, "/")
		for _, b := range bindings {
			number, _ := strconv.ParseUint(b.HostPort, 10, 16) // 0 if Docker chooses it, so no client relies on it
			port := uint16(number)
			isKnown := protocol == netstack.ProtocolTCP || protocol == netstack.ProtocolUDP
			if isKnown && run.Has(port) && (lowest[protocol] == 0 || port < lowest[protocol]) {
				lowest[protocol] = port
			}
		}
	}
	return lowest
}

func closedPorts(ports []firewall.Port) (map[firewall.Port][]finding.Finding, error) {
	if len(ports) == 0 {
		return nil, nil
	}
	machine, err := linux.Observer()
	if err != nil {
		return nil, fmt.Errorf("read the firewall: %w", err)
	}
	defer machine.Close()
	return linux.ClosedPorts(machine, ports)
}
