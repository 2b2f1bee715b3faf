package podnet

import (
	"slices"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/ipv4/relay"
	"starling.dev/starling/netstack/linux"
)

// OpenPorts returns the ports at which a pod can be reached, sorted. It sends nothing to the pod. Those for UDP include the sockets of
// clients, such as resolvers.
func (d Dialer) OpenPorts(podID string, withUDP bool) ([]uint16, error) {
	fd, err := linux.OpenNamespace(d.NamespacePath(podID))
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)

	list := linux.ListeningTCP
	if withUDP {
		list = linux.Listening
	}
	listeners, err := list(fd)
	return relay.Reachable(listeners), err
}

// InUse reports whether a client may be using a pod, also if that can't be known. byName says that clients may have looked up the
// pod's own address. They may then use any open port at any time, and so may all clients of a UDP port.
func (d Dialer) InUse(podID string, byName bool) bool {
	fd, err := linux.OpenNamespace(d.NamespacePath(podID))
	if err != nil {
		return true
	}
	defer unix.Close(fd)

	listeners, err := linux.Listening(fd)
	if err != nil || slices.ContainsFunc(listeners, takesDatagrams) {
		return true
	}

	ports := relay.Reachable(listeners)
	if byName {
		return len(ports) > 0
	}

	clients, err := linux.Clients(fd, ports)
	return err != nil || len(clients) > 0
}

func takesDatagrams(l linux.Listener) bool {
	return l.Protocol == netstack.ProtocolUDP && !l.At.Addr().IsLoopback()
}
