package dns

import (
	"context"
	"net"
	"net/netip"

	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
)

// dialer opens a connection to a resolver.
type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// dialFrom returns a dialer for the network namespace at a path, or for that of the process if the path is empty.
func dialFrom(namespace string) dialer {
	if namespace == "" {
		return new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = linux.In(namespace, func() error {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
}

// dialerOf returns the dialer for the name servers that a pod names.
func (s *Server) dialerOf(p service.Pod) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		namespace := s.cfg.Machine
		server, _ := netip.ParseAddrPort(address)
		if s.cfg.PodNamespace != nil && s.asksItself(p, server.Addr().Unmap()) {
			namespace = s.cfg.PodNamespace(p.ID)
		}
		return dialFrom(namespace)(ctx, network, address)
	}
}

// asksItself reports whether a pod's queries to a server leave from its own network, so that Allows and its routes apply.
// That is so for servers in the cluster, and for a pod with an alias, as in Docker. Other pods may have no IPv4.
func (s *Server) asksItself(p service.Pod, server netip.Addr) bool {
	owner, known := s.cfg.Directory.Owner(server)
	isPeer := server == s.cfg.Address || owner.Machine != "" && server.Is6() // it would forward the pod's query again
	if isPeer || server.IsLoopback() || server.IsLinkLocalUnicast() {
		return false
	}
	return p.Alias.IsValid() || s.cfg.Cluster.Contains(server) || known && owner.Machine == ""
}
