package pod

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/lifecycle"

	"starling.dev/starling/host"
)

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
			Reads: []string{
				"status.machine", "status.address", alias.Field, "spec.network", "spec.containers.*.ports", "spec.containers.*.hostPorts",
			},
			Consults: []string{"Machine"}, // which may report that a port is free
			Outputs:  []string{"status.network", connectedRanges},
			Portable: []string{"status.network.hostPorts", connectedRanges},
			Timeout:  30 * time.Second,
			Do:       stephost.Do(attach),
			Undo:     stephost.Undo(detach),
		}},
	}
}

func attach(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	address, err := netip.ParseAddr(in.Fields.String("status.address"))
	if err != nil {
		return nil, fmt.Errorf("read status.address: %w", err)
	}
	ports := HostPorts(in.Fields)
	path, err := h.Network().Attach(ctx, host.PodNetwork{
		ID: in.ID, Name: in.Key.Name, Address: address, IPv4: in.Fields.String("spec.network.ipv4"), HostPorts: ports,
		IPv4Names:  in.Fields.Bool("spec.network.ipv4Names"),
		Interfaces: Interfaces(in.Fields),
		Alias:      alias.In(in.Fields),
	})
	if other := (*host.PortInUse)(nil); errors.As(err, &other) {
		code := api.PortInUse
		if host.IsCluster(other.By) {
			code = api.ClusterPort
		}
		return nil, &lifecycle.Error{Code: code, Message: other.Error() + " on " + in.Machine, Wait: true}
	}
	if missing := (*host.LinkMissing)(nil); errors.As(err, &missing) {
		return nil, &lifecycle.Error{Code: api.LinkMissing, Message: missing.Error() + " on " + in.Machine, Wait: true}
	}
	if err != nil {
		return nil, fmt.Errorf("connect the pod on %s: %w", in.Machine, err)
	}
	out := lifecycle.Outputs{"status.network.namespace": api.Str(path)}
	for _, p := range ports {
		if p.Name != "" {
			out[api.Join("status", "network", "hostPorts", p.Name)] = api.Int(p.Host)
		}
	}
	if ranges, ok := in.Fields[FieldPortRanges]; ok {
		out[connectedRanges] = ranges
	}
	return out, nil
}

func detach(ctx context.Context, h stephost.Host, in lifecycle.Inputs) error {
	return h.Network().Detach(ctx, in.ID)
}
