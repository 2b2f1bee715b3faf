package podnet

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
)

// dialTimeout bounds connecting to a port of a pod on this machine.
const dialTimeout = 5 * time.Second

// Dialer reaches the ports of pods.
type Dialer struct {
	Directory *service.Directory
	// NamespacePath returns the network namespace of a pod on this machine.
	NamespacePath func(podID string) string
	// KeepAwake wakes a pod, and keeps it awake until the context ends.
	KeepAwake func(ctx context.Context, podID string) error
}

// Dial connects to a port of a pod, and keeps the pod awake until the context ends.
func (d Dialer) Dial(ctx context.Context, podID string, port uint16) (net.Conn, error) {
	if err := d.KeepAwake(ctx, podID); err != nil {
		return nil, err
	}
	return d.DialQuietly(ctx, podID, port)
}

// DialQuietly connects to a port of a pod from inside, which is no traffic and wakes nothing.
func (d Dialer) DialQuietly(ctx context.Context, podID string, port uint16) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return linux.Dial(ctx, d.NamespacePath(podID), port)
}

// Behind implements server.Network.
func (d Dialer) Behind(key api.Key, port uint16) (pod api.Key, at uint16, err error) {
	s, ok := d.Directory.Service(key)
	if !ok {
		return pod, 0, api.Errorf(api.NotFound, "there is no %s", key)
	}
	i := slices.IndexFunc(s.Ports, func(p service.Port) bool { return p.Port == port && p.Protocol == netstack.ProtocolTCP })
	if i < 0 {
		return pod, 0, api.Errorf(api.NotFound, "%s has no TCP port %d; see `peer get %s -o yaml`", key, port, key)
	}
	if len(s.Endpoints) == 0 {
		return pod, 0, api.Errorf(api.NotFound, "no pod of %s is ready; run `peer why` for its pods", key)
	}
	pods := s.Preferred()
	e := pods[rand.IntN(len(pods))]
	return api.Key{Kind: "Pod", Namespace: key.Namespace, Name: e.Pod}, e.Ports[i], nil
}
