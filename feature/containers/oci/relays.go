package oci

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/ipv4/relay"
)

// relays runs one relay for each pod, while any of the pod's containers uses it. So the relay continues through a restart in place.
type relays struct {
	mu      sync.Mutex
	running map[relayKey]*sharedRelay
}

// relayKey identifies a network namespace by its inode, because a new namespace may take the path of an old one.
type relayKey struct {
	inode  uint64
	resolv string
}

type sharedRelay struct {
	users int
	stop  context.CancelFunc
}

// use keeps the relay of the network namespace at path running until release is called. It does nothing if there is no
// such namespace. `peer why` names the ports that lack their relay.
func (r *relays) use(path, resolv string) (release func()) {
	var namespace unix.Stat_t
	if unix.Stat(path, &namespace) != nil {
		return func() {}
	}
	key := relayKey{namespace.Ino, resolv}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running == nil {
		r.running = map[relayKey]*sharedRelay{}
	}
	if r.running[key] == nil {
		ctx, stop := context.WithCancel(context.Background())
		r.running[key] = &sharedRelay{stop: stop}
		go serveRelay(ctx, path, resolv)
	}
	r.running[key].users++
	return func() { r.release(key) }
}

// serveRelay runs a relay until ctx ends. It tries again after a failure, as when the process is out of descriptors.
func serveRelay(ctx context.Context, path, resolv string) {
	for relay.Serve(ctx, path, resolv) != nil && syncs.After(ctx, time.Second) {
	}
}

func (r *relays) release(key relayKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	shared := r.running[key]
	shared.users--
	if shared.users == 0 {
		shared.stop()
		delete(r.running, key)
	}
}
