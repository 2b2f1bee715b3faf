package standby

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/dns"
)

const (
	// redial is the pause between two attempts to reach the peer.
	redial = 200 * time.Millisecond
	// yieldAfter is the number of attempts in a row that must find a peer without a [Primary] before the standby frees the port for
	// it. A peer that starts or stops looks the same for a moment. Such a peer tries the port every 5 s, and queries fail until it
	// has it. So the standby yields shortly before the second try, with a margin for a busy machine.
	yieldAfter = 20
)

// standby is the state of [Run]. One goroutine uses it.
type standby struct {
	// update holds the files of the peer's last update, or nil.
	update files
	// stop ends the name server and waits for it. It is nil unless the standby answers queries.
	stop func()
	// api is [Settings].API of the last snapshot that was read.
	api string
}

// Run follows the [Primary] at a socket, and answers queries whenever that is away. It returns when the context ends.
func Run(ctx context.Context, socket string) {
	var s standby
	defer s.replace(nil)

	for unaware := 0; ; {
		conn, err := net.DialUnix(network, nil, &net.UnixAddr{Name: socket})
		switch {
		case err == nil:
			unaware = 0
			s.follow(ctx, conn)
		case s.update != nil && accepts(s.api):
			unaware++
		default:
			unaware = 0
		}

		if unaware == yieldAfter { // the machine has gone back to an earlier release
			s.replace(nil)
		}
		s.takeOver(ctx)
		if !syncs.After(ctx, redial) {
			return
		}
	}
}

func accepts(socket string) bool {
	conn, err := net.Dial("unix", socket)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// follow offers the sockets to a peer, and receives its messages until the connection ends.
func (s *standby) follow(ctx context.Context, conn *net.UnixConn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	var sockets files
	if s.update != nil {
		sockets = s.update[:socketFiles]
	}
	if sockets.send(conn) != nil {
		return
	}

	for {
		got, err := receive(conn)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			s.takeOver(ctx)
		case err != nil:
			return
		case len(got) == updateFiles:
			s.replace(got)
		default:
			got.close() // an update lacks files if this process is out of descriptors
			s.standBy()
		}
	}
}

func (s *standby) replace(update files) {
	s.standBy()
	s.update.close()
	s.update = update
}

func (s *standby) standBy() {
	if s.stop != nil {
		s.stop()
		s.stop = nil
	}
}

// takeOver starts to answer from the last update, if there is one.
func (s *standby) takeOver(ctx context.Context) {
	if s.update == nil || s.stop != nil || ctx.Err() != nil {
		return
	}
	server, err := s.load()
	if err != nil {
		s.replace(nil) // so that any peer can open the port
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() {
		for s.update.serve(ctx, server) != nil && syncs.After(ctx, redial) {
		}
	})
	s.stop = func() {
		cancel()
		serving.Wait()
	}
}

// load returns a name server for the last update. The keeper may be in another network namespace than its peer, as in a lab.
func (s *standby) load() (*dns.Server, error) {
	h, directory, err := readSnapshot(s.update[fileSnapshot])
	if err != nil {
		return nil, err
	}
	s.api = h.API

	upstream := dns.NewForwarder(h.Address.Addr(), h.Resolvers...)
	upstream.Machine = fmt.Sprint("/proc/self/fd/", s.update[fileNetwork].Fd())

	cfg := h.config(directory, upstream, slog.New(slog.DiscardHandler)) // a keeper has no output
	cfg.Machine = upstream.Machine
	cfg.PodNamespace = func(podID string) string { return h.Namespaces[podID] }
	return dns.New(cfg)
}
