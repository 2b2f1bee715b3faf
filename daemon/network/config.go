package network

import (
	"context"
	"log/slog"
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/peer"
)

// Config connects a follower to the peer and its machine.
type Config struct {
	Log          *slog.Logger
	Self         string       // this machine's name
	Cluster, Own netip.Prefix // of the cluster's addresses, and of this machine's
	// GossipPort and StreamPort are where all peers answer.
	GossipPort, StreamPort uint16
	// Secret returns the value behind a reference, or "" if this machine lacks it.
	Secret func(secret api.Key, ref string) string
	// SitesSocket is the socket of the process that serves sites.
	SitesSocket string
	// Holder answers for the addresses of load balancers. The follower runs it.
	Holder *linux.Holder
	// Query runs a function with the core.
	Query func(ctx context.Context, do func(*peer.Core)) error
	// Turned returns a channel that is closed at the core's next turn.
	Turned func() <-chan struct{}
	// Probe checks whether a member's peer answers. It fails if there is no answer in time.
	Probe func(context.Context, crdt.MachineID) error
	// Heard returns a number that changes whenever a member's peer has sent something. It saves probes. Optional.
	Heard func(crdt.MachineID) uint64
	// Linked reports whether this machine stays connected to a member. In a large cluster, it watches only those. Optional.
	Linked func(crdt.MachineID) bool
	// Far reports whether a member is in another place. Call Nudge when that changes. Optional.
	Far func(crdt.MachineID) bool
	// Near reports whether a member is this machine, or is known to be in its place. Call Nudge when that changes. Optional.
	Near func(crdt.MachineID) bool
	// OnLost receives a watched member that has stopped answering, so that other machines can [Suspect] it. Optional; must not block.
	OnLost func(crdt.MachineID)
	// OnDirectory is called after each change of the directory. Optional; must not block.
	OnDirectory func()
	// OnDrain receives each pod that [Follower.Drain] takes out of its services, so that other machines can do the same. Optional.
	OnDrain func(ctx context.Context, podID string)
	// ConfirmAt calls [Follower.ConfirmDrain] on another machine. Only [Follower.Drain] needs it.
	ConfirmAt func(ctx context.Context, machine crdt.MachineID, podID string, progress uint64) error
	// InUse reports whether a client may be using a pod of this machine. byName says that clients may have looked up its own address.
	// Only [Follower.Drain] needs it.
	InUse func(podID string, byName bool) bool
	// AwaitAt calls [Requests.AwaitHere] on another machine. Only [Requests.Await] needs it.
	AwaitAt func(ctx context.Context, machine crdt.MachineID, podID string) error
	// PodIPv4 returns a pod's IPv4 address behind this machine. own is false if the NAT64 has to provide one.
	PodIPv4 func(podID, mode string) (a netip.Addr, own bool)
	// Scope is the scope of the names of the pods' links; see netstack.HostLink.
	Scope string
	// PodNAT64 returns the IPv4 addresses from which the NAT64 sends a pod's packets, or nil if it does not serve the pod. Optional.
	PodNAT64 func(podID string) []netip.Addr
	// SeparateVisitors receives [Follower.SeparatesVisitors] for each connected pod, after the exemptions have changed. Optional.
	SeparateVisitors func(podID string, separate bool)
	// LeadIPv4 makes the NAT64 forward IPv4 to these targets and no others. It returns the IPv4 address of each.
	LeadIPv4 func([]netip.Addr) (map[netip.Addr]netip.Addr, error)
	// SetAliases receives the second address of each IPv4 alias, and the range of new aliases. Optional.
	SetAliases func(seconds map[netip.Addr]netip.Addr, within netip.Prefix) error
	// TunnelPort returns the port of the machine's WireGuard device, or 0 if it has none. Optional.
	TunnelPort func() uint16
	// TunnelsInPeer reports whether the WireGuard device ends with this process. Optional.
	TunnelsInPeer func() bool
	// Answering receives the addresses of pools that this machine answers for. Optional.
	Answering func(context.Context, []netip.Addr)
	// Listening receives the programs that listen on ports which pods want.
	Listening func(context.Context, map[uint16]string)
}
