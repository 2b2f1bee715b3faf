package pod

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// networkReads are the fields that the step network reads.
type networkReads struct {
	// Spec has only spec.network, and the containers' ports and hostPorts.
	Spec    fields.PodSpec
	Machine string `path:"status.machine"`
	// Address is the pod's IPv6 address, and Alias its IPv4 alias, which [alias.In] parses.
	Address string `path:"status.address"`
	Alias   string `path:"status.loops.address.alias"`
}

// networkOutputs are the outputs of the step network.
type networkOutputs struct {
	Network networkStatus `path:"status.network"`
	// PortRanges is the value of spec.network.portRanges that the step has applied. Readers compare the two as text.
	PortRanges codec.Raw `path:"status.loops.network.portRanges"`
}

// networkStatus is a pod's part of its machine's network.
type networkStatus struct {
	// Namespace is the path of the network namespace.
	Namespace codec.Optional[string] `path:"namespace"`
	// HostPorts has the ports of the machine that lead to the pod, by name. Those of ranges have no name.
	HostPorts map[string]int64 `path:"hostPorts"`
}

// networking connects the pod: its network namespace, its address, and its access to other
// networks.
func networking() lifecycle.Loop {
	return lifecycle.Loop{
		Name:   LoopNetwork,
		Claims: []string{"nftables:starling", "netns"},
		Steps: []lifecycle.Step{{
			Name:     "network",
			Requires: []string{"address"},
			Where:    lifecycle.OnMachine,
			Reads:    codec.Paths[networkReads]("spec.network", "spec.containers.*.ports", "spec.containers.*.hostPorts"),
			Consults: []string{"Machine"}, // which may report that a port is free
			Outputs:  codec.Paths[networkOutputs](),
			Portable: []string{"status.network.hostPorts", connectedRanges},
			Timeout:  30 * time.Second,
			Do:       host.Do(attach),
			Undo:     host.Undo(detach),
		}},
	}
}

func attach(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[networkReads](in.Fields)
	address, err := netip.ParseAddr(r.Address)
	if err != nil {
		return nil, fmt.Errorf("read status.address: %w", err)
	}

	ports := HostPorts(in.Fields)
	path, err := h.Network().Attach(ctx, netstack.PodNetwork{
		ID: in.ID, Name: in.Key.Name, Address: address, Alias: alias.In(in.Fields), HostPorts: ports,
		IPv4: r.Spec.Network().IPv4(), IPv4Names: r.Spec.Network().IPv4Names(), Interfaces: Interfaces(in.Fields),
	})
	if err != nil {
		return nil, attachFailure(err, in.Machine)
	}

	out := networkOutputs{Network: networkStatus{Namespace: codec.Some(path)}, PortRanges: codec.Raw(r.Spec[FieldPortRanges])}
	for _, p := range ports {
		if p.Name != "" {
			put(&out.Network.HostPorts, p.Name, int64(p.Host))
		}
	}
	return codec.Encode(out), nil
}

// attachFailure returns the step's error for that of a machine. The step waits for a port that is taken, and for a missing link.
func attachFailure(err error, machine string) error {
	if other, ok := errors.AsType[*host.PortInUse](err); ok {
		code := api.PortInUse
		if host.IsCluster(other.By) {
			code = api.ClusterPort
		}
		return &lifecycle.Error{Code: code, Message: other.Error() + " on " + machine, Wait: true}
	}
	if missing, ok := errors.AsType[*netstack.LinkMissing](err); ok {
		return &lifecycle.Error{Code: api.LinkMissing, Message: missing.Error() + " on " + machine, Wait: true}
	}
	return fmt.Errorf("connect the pod on %s: %w", machine, err)
}

func detach(ctx context.Context, h host.Host, in lifecycle.Inputs) error {
	return h.Network().Detach(ctx, in.ID)
}
