package linux

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv6"
	"golang.org/x/sync/errgroup"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
)

// RouteMTU returns the MTU of the route to an address, or else that of the route's link, in the calling thread's
// namespace. It ignores the kernel's cached path MTU, which expires.
func RouteMTU(to netip.Addr) (int, error) {
	if !to.IsValid() {
		return 0, errors.New("find a route: no address")
	}
	routes, err := netlink.RouteGetWithOptions(to.Unmap().AsSlice(), &netlink.RouteGetOptions{FIBMatch: true})
	if err != nil || len(routes) == 0 {
		return 0, fmt.Errorf("find the route to %s: %w", to, err)
	}
	if routes[0].MTU > 0 {
		return routes[0].MTU, nil
	}
	link, err := netlink.LinkByIndex(routes[0].LinkIndex)
	if err != nil {
		return 0, fmt.Errorf("find the link to %s: %w", to, err)
	}
	return link.Attrs().MTU, nil
}

const (
	// echoHeaders is the size of an empty echo request, and minimumMTU what every link must carry (RFC 8200).
	echoHeaders, minimumMTU = 48, 1280
	// echoWait is how long a machine may take to answer, and echoGrace how much later than a small packet a large one may arrive.
	echoWait, echoGrace = 400 * time.Millisecond, 150 * time.Millisecond
	// echoRepeats is the number of large packets that must all be lost. Fewer would often be on a path with heavy loss.
	echoRepeats = 32
	// maxPaths limits the machines that one check probes.
	maxPaths = 32
)

// CheckPaths reports those of the named machines that small packets reach, but not the largest ones that pods send.
// Connections over such a path open, and then hang.
func (n *Network) CheckPaths(machines []string) ([]finding.Finding, error) {
	n.mu.Lock()
	plan, mtu := n.plan, n.mtu
	n.mu.Unlock()
	if plan == nil || mtu < minimumMTU { // mtu is 0 until the machine has its addresses
		return nil, nil
	}
	routes := slices.DeleteFunc(slices.Clone(plan.Routes), func(r netstack.MachineRoute) bool {
		return r.Prefix.Bits() != netstack.MachineBits || r.Prefix == plan.Own || !slices.Contains(machines, r.Machine)
	})
	routes = routes[:min(len(routes), maxPaths)]

	largest := make([]int, len(routes))
	var group errgroup.Group
	for i, r := range routes {
		group.Go(func() (err error) {
			largest[i], err = n.largestPacket(netstack.MachineAddress(r.Prefix), mtu)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, fmt.Errorf("probe the paths to other machines: %w", err)
	}

	var found []finding.Finding
	for i, r := range routes {
		if largest[i] > 0 && largest[i] < mtu {
			found = append(found, narrowPath(r, largest[i], mtu))
		}
	}
	return found, nil
}

func narrowPath(r netstack.MachineRoute, largest, mtu int) finding.Finding {
	sentence := fmt.Sprintf("the path to %s drops pods' packets of %d bytes without notice, so connections hang", r.Machine, mtu)
	f := netstack.Fault("mtu", sentence, "")
	f.OtherEnd, f.Explains = r.Machine, finding.Unreachable|finding.Slow

	largest += overheadOf(r)
	switch {
	case largest < minimumMTU:
		f.Remedy = finding.Advise("raise the MTU of the network between the machines: it doesn't even carry %d bytes", minimumMTU)
	case r.Tunnel && mtu == minimumMTU:
		f.Remedy = finding.Advise("set the MTU of the link to %s to %d on both machines, and let the network between them pass IP fragments, "+
			"which a tunnel needs below an MTU of %d", r.Via, largest, minimumMTU+overheadOf(r))
	default:
		f.Remedy = finding.Advise("set the MTU of the link to %s (`ip route get %[1]s` names it) to %d in the network settings of both machines",
			r.Via, largest)
	}
	return f
}

// overheadOf returns the number of bytes that a route adds to a packet on the wire.
func overheadOf(r netstack.MachineRoute) int {
	const ipv4Saves = 20
	switch {
	case !r.Tunnel:
		return 0
	case r.Via.Unmap().Is4():
		return netstack.TunnelOverhead - ipv4Saves
	}
	return netstack.TunnelOverhead
}

// largestPacket returns about the largest size up to mtu at which an address answers, or 0 if it doesn't answer at all.
func (n *Network) largestPacket(to netip.Addr, mtu int) (int, error) {
	var conn *icmp.PacketConn
	err := Within(n.host.fd, func() (err error) {
		conn, err = icmp.ListenPacket("ip6:ipv6-icmp", "::")
		return err
	})
	if err != nil {
		return 0, err
	}
	defer conn.Close()

	largest, err := echo(conn, to, []int{mtu, echoHeaders})
	if err != nil || largest == 0 || largest == mtu {
		return largest, err
	}
	// The packet may have been lost by chance, or a router has reported its MTU, and the kernel adapts.
	if largest, err := echo(conn, to, slices.Repeat([]int{mtu}, echoRepeats)); err != nil || largest == mtu {
		return largest, err
	}

	sizes := []int{mtu}
	for size := min(mtu, defaultMTU) - 1; size >= minimumMTU-netstack.TunnelOverhead; size-- {
		if size%20 == 0 {
			sizes = append(sizes, size)
		}
	}
	return echo(conn, to, append(sizes, echoHeaders))
}

// echo sends echo requests of the given sizes, the largest first, and returns the largest size that is answered.
func echo(conn *icmp.PacketConn, to netip.Addr, sizes []int) (largest int, err error) {
	for _, size := range sizes {
		request := icmp.Message{Type: ipv6.ICMPTypeEchoRequest, Body: &icmp.Echo{Data: make([]byte, size-echoHeaders)}}
		raw, err := request.Marshal(nil)
		if err != nil {
			return 0, err
		}
		_, _ = conn.WriteTo(raw, &net.IPAddr{IP: to.AsSlice()}) // a request that can't be sent is not answered
	}

	buf := make([]byte, sizes[0])
	deadline := time.Now().Add(echoWait)
	for largest < sizes[0] {
		if err := conn.SetReadDeadline(deadline); err != nil {
			return 0, err
		}
		size, from, err := conn.ReadFrom(buf)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		if err != nil {
			return 0, err
		}
		if size > 0 && buf[0] == byte(ipv6.ICMPTypeEchoReply) && from.String() == to.String() {
			if largest == 0 {
				deadline = time.Now().Add(echoGrace)
			}
			largest = max(largest, ipv6.HeaderLen+size)
		}
	}
	return largest, nil
}
