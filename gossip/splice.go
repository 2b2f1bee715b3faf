package gossip

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/internal/base/lobby"
)

// splicer copies between pairs of connections.
type splicer struct {
	// places bounds the pairs. When it is full, the source that has the most loses a quiet one.
	places *lobby.Lobby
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

	pump := func(to, from net.Conn) {
		defer end()
		buffer := make([]byte, 32<<10)
		for {
			n, readErr := from.Read(buffer)
			place.Touch()
			watchdog.Reset(s.idle)
			if _, err := to.Write(buffer[:n]); err != nil || readErr != nil {
				return
			}
		}
	}

	var both sync.WaitGroup
	both.Go(func() { pump(near, far) })
	pump(far, near)
	both.Wait()
}
