package linux

import (
	"context"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
)

// WatchAddresses calls changed when the machine gains or loses an address that other machines can
// reach, until ctx ends. One call may cover several changes.
func (n *Network) WatchAddresses(ctx context.Context, changed func()) error {
	const groups = 1<<(unix.RTNLGRP_IPV4_IFADDR-1) | 1<<(unix.RTNLGRP_IPV6_IFADDR-1)
	w := watch{family: unix.NETLINK_ROUTE, groups: groups, matters: reachable}
	f, err := n.host.listen(w)
	if err != nil {
		return err
	}
	defer f.Close()
	defer context.AfterFunc(ctx, func() { f.Close() })()
	pending := make(chan struct{}, 1) // one pending signal covers any number of changes
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return w.read(ctx, f, pending) })
	g.Go(func() error {
		for syncs.Await(ctx, pending) {
			changed()
		}
		return ctx.Err()
	})
	return g.Wait()
}

// reachable reports whether a message is about an address of global scope. Each new pod causes
// messages about link-local addresses.
func reachable(kind uint16, payload []byte) bool {
	// struct ifaddrmsg begins: family, length of the prefix, flags, scope.
	return (kind == unix.RTM_NEWADDR || kind == unix.RTM_DELADDR) &&
		len(payload) >= unix.SizeofIfAddrmsg && payload[3] == unix.RT_SCOPE_UNIVERSE && !isLease(kind, payload)
}
