package linux

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
)

// In runs f in the network namespace bound at path, or in the process's own if path is empty; see
// [Within].
func In(path string, f func() error) error {
	fd, err := OpenNamespace(path)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return Within(fd, f)
}

// Dial opens a TCP connection to a port at the loopback address of the network namespace bound at
// path, like a program there. It tries IPv6 first, and then IPv4.
func Dial(ctx context.Context, path string, port uint16) (conn net.Conn, err error) {
	err = In(path, func() error {
		var dialer net.Dialer // creates the socket on this thread, since the address is a single literal one
		var first error
		if conn, first = dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(netip.IPv6Loopback(), port).String()); first == nil {
			return nil
		}
		if conn, err = dialer.DialContext(ctx, "tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			return nil
		}
		return first
	})
	if err != nil {
		return nil, fmt.Errorf("connect to port %d of the pod: %w", port, err)
	}
	return conn, nil
}

// here opens the network namespace of the calling thread.
func here() (*space, error) {
	fd, err := OpenNamespace("")
	if err != nil {
		return nil, err
	}
	return newSpace(fd, new(atomic.Int64))
}

// SetLink applies the plan of one existing link in the calling thread's namespace: sysctls,
// attributes, addresses and routes. It writes only what is missing, and removes nothing.
func SetLink(plan netstack.Plan) error {
	s, err := here()
	if err != nil {
		return err
	}
	defer s.close()
	want := plan.Links[0]
	link, err := s.needLink(want.Name)
	if err != nil {
		return err
	}
	if err := s.setSysctls(plan.Sysctls); err != nil {
		return err
	}
	if err := s.setLink(link, want); err != nil {
		return err
	}
	if err := s.setUp(link, want); err != nil {
		return err
	}
	index := link.Attrs().Index
	names, byName := map[int]*netlink.LinkAttrs{index: link.Attrs()}, map[string]int{want.Name: index}
	addresses, err := s.addresses(link, names)
	if err != nil {
		return err
	}
	remove := func(netstack.Address) bool { return false }
	if err := s.syncAddresses(addresses, plan.Addresses, remove, byName); err != nil {
		return err
	}
	routes, err := s.ourRoutes(index, names)
	if err != nil {
		return err
	}
	routes = slices.DeleteFunc(routes, func(r netstack.Route) bool { return !slices.Contains(plan.Routes, r) })
	return s.syncRoutes(routes, plan.Routes, byName)
}

// PruneRoutes removes our routes from the one link of a plan, except those that the plan has. It works in the calling thread's namespace.
func PruneRoutes(plan netstack.Plan) error {
	s, err := here()
	if err != nil {
		return err
	}
	defer s.close()
	link, err := s.needLink(plan.Links[0].Name)
	if err != nil {
		return err
	}

	names := map[int]*netlink.LinkAttrs{link.Attrs().Index: link.Attrs()}
	routes, err := s.ourRoutes(link.Attrs().Index, names)
	if err != nil {
		return err
	}
	return s.syncRoutes(routes, plan.Routes, indexes(names))
}

// DeleteLink deletes a link of the calling thread's namespace, if it exists.
func DeleteLink(name string) error {
	s, err := here()
	if err != nil {
		return err
	}
	defer s.close()
	link, err := s.link(name)
	if err != nil {
		return err
	}
	return s.deleteLink(link)
}
