package gossip

import (
	"context"
	"net"
	"net/netip"
	"time"

	"starling.dev/starling/internal/netutil"
)

// splicer copies between pairs of connections.
type splicer struct {
	// places bounds the pairs. When it is full, the source that has the most loses a quiet one.
	places *netutil.Lobby
	// idle ends a pair on which nothing has passed in either direction.
	idle time.Duration
}

// splice copies in both directions until one ends, and closes both connections.
func (s *splicer) splice(ctx context.Context, source netip.Addr, near, far net.Conn) {
	end := func() {
		near.Close()
		far.Close()
	}
	defer context.AfterFunc(ctx, end)()
	place := s.places.Enter(source, end)
	defer place.Leave()
	watchdog := time.AfterFunc(s.idle, end)
	defer watchdog.Stop()

	active := func() {
		place.Touch()
		watchdog.Reset(s.idle)
	}
	_ = netutil.Splice(near, far, netutil.SpliceConfig{EndTogether: true, OnRead: active}) // both ends notice a broken connection
}
