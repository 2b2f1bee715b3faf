package podsocket

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// Config configures [Sockets]. All fields are required.
type Config struct {
	// Dir holds the directories of the sockets, and nothing else. It is created when a pod needs it.
	Dir string
	// Lookup is called concurrently.
	Lookup Lookup
	// Changed returns a channel that is closed when Lookup may have new answers.
	Changed func() <-chan struct{}
	Logger  *slog.Logger
}

// Sockets keeps the sockets of a machine's pods. It is the listener of their connections, each a [*Conn].
type Sockets struct {
	cfg Config
	// A connection goes from its socket through arrived to Run, and through admitted to Accept. Both are unbuffered, so that
	// further connections wait in the kernel.
	arrived, admitted chan *Conn
	closed            chan struct{}
	close             func()

	mu      sync.Mutex // guards the map and the files; it is taken before the lock of a socket
	sockets map[socketID]*socket
}

// New returns the sockets in a directory. [Sockets.Run] opens those that exist.
func New(cfg Config) *Sockets {
	s := &Sockets{
		cfg: cfg, arrived: make(chan *Conn), admitted: make(chan *Conn), closed: make(chan struct{}), sockets: map[socketID]*socket{},
	}
	s.close = sync.OnceFunc(func() { close(s.closed) })
	return s
}

// Open opens a pod's socket for a role, unless it is open, and returns its directory. The pod's sockets for other roles stay,
// since containers may still have them.
func (s *Sockets) Open(podID, role string) (dir string, err error) {
	if !isFileName(podID) || !isFileName(role) {
		return "", fmt.Errorf("open a pod's socket: %q and %q are not an ID and a role", podID, role)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open(socketID{podID, role})
}

// open is like Open. The caller holds the lock.
func (s *Sockets) open(id socketID) (dir string, err error) {
	dir = filepath.Join(s.cfg.Dir, id.pod, id.role)
	if s.sockets[id] != nil {
		return dir, nil
	}

	listener, err := listen(s.cfg.Dir, dir)
	if err != nil {
		return "", fmt.Errorf("open the pod's socket in %s: %w", dir, err)
	}

	ctx, stop := context.WithCancel(context.Background())
	opened := &socket{
		id: id, listener: listener, stop: stop, stopped: make(chan struct{}), slots: make(chan struct{}, maxOpen), conns: map[*Conn]bool{},
	}
	s.sockets[id] = opened
	go opened.accept(ctx, s.arrived, s.cfg.Logger)
	return dir, nil
}

// Remove closes and deletes all sockets of a pod, if it has any.
func (s *Sockets) Remove(podID string) error {
	if !isFileName(podID) {
		return fmt.Errorf("remove a pod's sockets: %q is not an ID", podID)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for id, socket := range s.sockets {
		if id.pod == podID {
			socket.close()
			delete(s.sockets, id)
		}
	}

	if err := os.RemoveAll(filepath.Join(s.cfg.Dir, podID)); err != nil {
		return fmt.Errorf("remove the pod's sockets: %w", err)
	}
	return nil
}

// Run opens the sockets of an earlier peer, admits connections, and closes those whose role has changed. When the context ends, it
// closes all sockets, and leaves their directories to the next peer.
func (s *Sockets) Run(ctx context.Context) error {
	defer s.closeAll()

	retry := s.reopen()
	changed := s.cfg.Changed()
	for {
		select {
		case conn := <-s.arrived:
			s.admit(ctx, conn)
		case <-changed:
			changed = s.cfg.Changed() // before the lookups, so that no change is missed
			s.closeOutdated(ctx)
		case <-retry:
			retry = s.reopen()
		case <-ctx.Done():
			return nil
		}
	}
}

// reopen opens all sockets that have a directory. It returns when to try again, or nil if all are open. A failure, as on a full
// disk, must not end the peer.
func (s *Sockets) reopen() (retry <-chan time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	ids, err := stored(s.cfg.Dir)
	for _, id := range ids {
		_, failed := s.open(id)
		err = errors.Join(err, failed)
	}
	if err == nil {
		return nil
	}

	const again = 10 * retryAfter
	s.cfg.Logger.Warn("some pods can't reach the API", "error", err, "again", again)
	return time.After(again)
}

// admit gives a connection its role, and passes it to Accept. One without a role is admitted too, so that its calls learn why
// they are refused.
func (s *Sockets) admit(ctx context.Context, conn *Conn) {
	id := conn.socket.id
	account, err := s.cfg.Lookup(ctx, id.pod, api.Key{})
	if err != nil {
		_ = conn.Close() // the peer is stopping
		return
	}
	conn.lookup, conn.admitted = s.cfg.Lookup, account.limitedTo(id.role)

	select {
	case s.admitted <- conn:
	case <-s.closed:
		_ = conn.Close()
	case <-ctx.Done():
	}
}

// closeOutdated closes the connections that were admitted with another role than they would get now.
func (s *Sockets) closeOutdated(ctx context.Context) {
	s.mu.Lock()
	sockets := slices.Collect(maps.Values(s.sockets))
	s.mu.Unlock()

	for _, socket := range sockets {
		conns := slices.DeleteFunc(socket.open(), func(conn *Conn) bool { return conn.lookup == nil })
		if len(conns) == 0 {
			continue
		}

		account, err := s.cfg.Lookup(ctx, socket.id.pod, conns[0].admitted.Pod)
		for _, conn := range conns {
			if err != nil || conn.admitted.Role != account.limitedTo(socket.id.role).Role {
				_ = conn.Close()
			}
		}
	}
}

func (s *Sockets) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, socket := range s.sockets {
		socket.close()
	}
	clear(s.sockets)
}

// Accept returns the next connection of any pod.
func (s *Sockets) Accept() (net.Conn, error) {
	select {
	case conn := <-s.admitted:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Close ends Accept.
func (s *Sockets) Close() error {
	s.close()
	return nil
}

// Addr returns the directory of the sockets.
func (s *Sockets) Addr() net.Addr { return &net.UnixAddr{Net: "unix", Name: s.cfg.Dir} }
