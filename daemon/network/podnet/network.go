package podnet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync/atomic"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/ipv4/clat"
	"starling.dev/starling/netstack/ipv4/relay"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/peer"
)

// Follower is the part of package network that a new pod waits for.
type Follower interface {
	Guard(context.Context) error
	AdmitPorts(netstack.PodNetwork) error
	SeparatesVisitors(netstack.PodNetwork) bool
	Relead()
}

// Config configures a [Network].
type Config struct {
	Kernel   *linux.Network
	NAT64    *NAT64
	Tunnels  *wireguard.Device
	Follower Follower
	Core     *peer.Driver
	Cluster  netip.Prefix
	Cloud    bool // pods may have any address
	Log      *slog.Logger
}

// Network is the machine's network, with a NAT64 for pods that have no IPv4 address of their own.
type Network struct {
	*linux.Network
	translator *clat.Device
	// failed is why the machine has no NAT64, or nil if it has one.
	failed   *atomic.Pointer[error]
	tunnels  *wireguard.Device
	follower Follower
	claims   claims
	log      *slog.Logger
}

var _ host.Network = Network{}

// New returns the network that the steps of pods and machines use.
func New(cfg Config) Network {
	return Network{
		Network: cfg.Kernel, translator: cfg.NAT64.Translator, failed: &cfg.NAT64.untranslated, tunnels: cfg.Tunnels,
		follower: cfg.Follower, claims: claims{cluster: cfg.Cluster, cloud: cfg.Cloud, query: cfg.Core.Query}, log: cfg.Log,
	}
}

// Attach connects the pod, and adds or removes its translator.
func (n Network) Attach(ctx context.Context, pod netstack.PodNetwork) (string, error) {
	// The policies for the pod must be in force before its first packet.
	if err := n.follower.Guard(ctx); err != nil {
		return "", fmt.Errorf("guard pod %s: %w", pod.Name, err)
	}
	if err := n.follower.AdmitPorts(pod); err != nil {
		return "", err
	}
	if pod.IPv4 != netstack.IPv4CLAT {
		err := errors.Join(n.translator.Remove(pod.ID), n.translator.Unlink(n.NamespacePath(pod.ID)))
		if err != nil {
			return "", err
		}
		return n.connect(ctx, pod)
	}
	if err := n.failed.Load(); err != nil {
		return "", fmt.Errorf("pod %s asks for `ipv4: clat`: %w", pod.Name, *err)
	}
	path, err := n.connect(ctx, pod)
	if err != nil {
		return "", err
	}
	if err := n.translator.Add(clat.Pod{ID: pod.ID, Space: path, Address: pod.Address}); err != nil {
		return "", err
	}
	// The policies know a translated pod by its addresses in the NAT64, which it has only now.
	if err := n.follower.Guard(ctx); err != nil {
		return "", fmt.Errorf("guard pod %s: %w", pod.Name, err)
	}
	if len(pod.HostPorts) > 0 {
		n.follower.Relead()
	}
	return path, nil
}

// connect creates the pod's network, and prepares it for the relay.
func (n Network) connect(ctx context.Context, pod netstack.PodNetwork) (string, error) {
	path, err := n.Network.Attach(ctx, pod)
	if err != nil {
		return path, err
	}
	if err := relay.Steer(path, pod.IPv4Names, netstack.PodLink, "lo"); err != nil {
		n.log.Warn("programs that listen on 0.0.0.0 only can't be reached", "pod", pod.Name, "error", err)
	}
	return path, relay.SeparateVisitors(path, n.follower.SeparatesVisitors(pod))
}

// Detach disconnects the pod and removes its translator.
func (n Network) Detach(ctx context.Context, podID string) error {
	return errors.Join(n.translator.Remove(podID), n.Network.Detach(ctx, podID))
}

// Routes makes the machines that are reached by tunnels peers of the device, and adds routes to all machines.
// It ignores what a machine can't truthfully say, so that no machine breaks the routes to others.
func (n Network) Routes(ctx context.Context, plan netstack.RoutePlan) error {
	plan, err := n.claims.check(ctx, plan)
	if err != nil {
		return err
	}
	var peers []wireguard.Peer
	for _, t := range plan.Tunnels {
		key, err := wireguard.ParseKey(t.Key)
		if err != nil {
			n.log.Warn("there is no tunnel to a machine: its WireGuard key is invalid", "machine", t.Machine, "error", err)
			continue
		}
		peers = append(peers, wireguard.Peer{
			Machine: t.Machine, Public: key, Endpoint: netip.AddrPortFrom(t.Address, t.Port), Prefixes: t.Prefixes,
		})
	}
	return errors.Join(n.tunnels.SetPeers(peers), n.Network.Routes(ctx, plan))
}
