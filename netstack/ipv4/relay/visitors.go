package relay

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// SeparateVisitors sets whether the relay of the network namespace at path connects clients from outside from
// [netstack.VisitorIPv4]. Otherwise they come from [netstack.SelfIPv4], like pods. It applies to a relay that runs, too.
func SeparateVisitors(path string, separate bool) error {
	return linux.In(path, func() error {
		route := localRoute(netstack.VisitorIPv4)
		route.Src = netstack.SelfIPv4.AsSlice() // an unconnected UDP socket must answer from the address that the relay has asked
		var err error
		if separate {
			err = netlink.RouteReplace(route)
		} else if err = netlink.RouteDel(route); errors.Is(err, unix.ESRCH) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("change the route to %s: %w", netstack.VisitorIPv4, err)
		}
		return nil
	})
}

// isVisitor reports whether the client of a flow to the pod is outside of the cluster and of the pod's own network.
func (e ends) isVisitor() bool {
	client := e.client.Addr()
	isNear := client.IsPrivate() || netip.PrefixFrom(e.asked.Addr(), 64).Contains(client)
	return client.Unmap().Is6() && client.IsGlobalUnicast() && !isNear
}

// bindVisitor gives an unused socket the source of visitors, if the pod has that address.
func bindVisitor(fd int) error {
	_ = unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1) // without it, there are only fewer ports
	err := unix.Bind(fd, &unix.SockaddrInet4{Addr: netstack.VisitorIPv4.As4()})
	if errors.Is(err, unix.EADDRNOTAVAIL) {
		return nil
	}
	return err
}
