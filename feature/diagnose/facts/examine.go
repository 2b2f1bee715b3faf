package facts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/internal/claims"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/firewall"
	"starling.dev/starling/netstack/wireguard"
)

// DataDir describes the data directory of a peer that does not run.
type DataDir struct {
	Path   string
	Lacks  string // the resource that its disk has almost used up, or ""
	Cloned error  // set if it is marked as that of a clone
}

// Examine reports problems on this machine that would keep a peer from working. It is used when no peer runs.
func Examine(ctx context.Context, data DataDir) (*apiv1.DoctorResponse, error) {
	out := &apiv1.DoctorResponse{View: &apiv1.View{Machine: "this machine"}}
	open, taken := examinePorts()
	list, err := linux.Examine(ctx, open)
	out.Findings = observe.Report(observe.ForDoctor(append(list, cgroupFindings(os.DirFS(kernel.CgroupRoot))...)))
	out.Findings = append(out.Findings, taken...)
	if data.Lacks != "" {
		out.Findings = append(out.Findings, &apiv1.Finding{
			What: "disk", Rule: "the disk of " + data.Path + " has almost no free " + data.Lacks, Remedy: "free some space there",
		})
	}
	if data.Cloned != nil {
		out.Findings = append(out.Findings, &apiv1.Finding{What: "clone", Rule: data.Cloned.Error(), Remedy: "choose one of the two computers"})
	}
	if kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease"); claims.IsTooOld(string(kernel)) {
		out.Findings = append(out.Findings, &apiv1.Finding{
			What: "kernel", Rule: "Linux " + strings.TrimSpace(string(kernel)) + " is older than " + claims.OldestKernel,
			Remedy: "install a newer kernel",
		})
	}
	return out, err
}

// examinePorts returns the ports that a peer would open for other machines, and a finding for each that it could not get.
func examinePorts() (open []firewall.Port, taken []*apiv1.Finding) {
	ours := wireguard.KernelPort()
	for _, p := range claims.Ports() {
		if p.Flag == "" {
			continue
		}

		protocol, choices := p.Protocols[0], p.Choices()
		if p.Number == claims.TunnelPort && ours != 0 {
			choices = []uint16{ours}
		}
		free := slices.IndexFunc(choices, func(number uint16) bool { return number == ours || !isTaken(protocol, number) })
		open = append(open, firewall.Port{Protocol: protocol, Number: choices[max(free, 0)], Address: netip.IPv4Unspecified()})
		if free < 0 {
			taken = append(taken, &apiv1.Finding{
				What: "port", Rule: fmt.Sprintf("another program uses %s port %d", protocol, p.Number),
				Remedy: findHolder(p.Number) + ", or give the peer another port with " + p.Flag,
			})
		}
	}
	return open, taken
}

func findHolder(port uint16) string {
	return fmt.Sprintf("find it with `ss -lnp 'sport = :%d'`, and stop it", port)
}

// isTaken reports whether another program uses a port.
func isTaken(protocol string, port uint16) bool {
	var socket io.Closer
	var err error
	if at := fmt.Sprint(":", port); protocol == "udp" {
		socket, err = net.ListenPacket(protocol, at)
	} else {
		socket, err = net.Listen(protocol, at)
	}
	if err == nil {
		socket.Close()
	}
	return errors.Is(err, unix.EADDRINUSE)
}
