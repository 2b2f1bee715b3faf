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
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/machine/memory"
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
	tunnels := firewall.Port{Protocol: "udp", Number: wireguard.DefaultPort, Address: netip.IPv4Unspecified()}
	list, err := linux.Examine(ctx, append(peerPorts(gossip.DefaultGossipPort, gossip.DefaultStreamPort, tunnels.Address), tunnels))
	out.Findings = observe.Report(observe.ForDoctor(append(networkFindings(list), cgroupFindings(os.DirFS(memory.CgroupRoot))...)))
	out.Findings = append(out.Findings, takenPorts(peerPorts(gossip.DefaultGossipPort, gossip.DefaultStreamPort, netip.IPv6Unspecified()))...)
	if data.Lacks != "" {
		out.Findings = append(out.Findings, &apiv1.Finding{
			What: "disk", Rule: "the disk of " + data.Path + " has almost no free " + data.Lacks, Remedy: "free some space there",
		})
	}
	if data.Cloned != nil {
		out.Findings = append(out.Findings, &apiv1.Finding{What: "clone", Rule: data.Cloned.Error(), Remedy: "choose one of the two computers"})
	}
	if kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease"); tooOld(string(kernel)) {
		out.Findings = append(out.Findings, &apiv1.Finding{What: "kernel", Rule: "Linux " + strings.TrimSpace(string(kernel)) + " is older than 6.1", Remedy: "install a newer kernel"})
	}
	return out, err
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
