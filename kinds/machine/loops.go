package machine

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched/device"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/netstack"
)

// Kind returns the kind Machine. A drained machine runs all steps of a ready one. The
// scheduler keeps pods away from it.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table: table,
		Targets: []lifecycle.Target{
			{Name: api.TargetDrained, Goal: true, Requires: []string{"ready"},
				Doc: "The machine runs no pods and accepts none. Other machines have the images that workloads need."},
		},
		Loops:  []lifecycle.Loop{inventory(), runtime(), wireGuard(), routes(), readiness()},
		Derive: derive,
		Vet:    vet,

		Explainer: explainer(),
	}
}

// derive leaves out the routes, which the engine passes to their step as it runs it. As derived reads, each join and each move of
// a pod would make every machine write a result.
func derive(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	derived := api.Fields{}
	maps.Copy(derived, deriveListing(o, c))
	maps.Copy(derived, deriveHandover(o, c))
	maps.Copy(derived, deriveEncrypts(o, c))
	return derived
}

// inventory reports the machine's hardware, software and addresses.
func inventory() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopInventory,
		Steps: []lifecycle.Step{{
			Name:  "inventory",
			Where: lifecycle.OnMachine,
			Reads: []string{"spec.address"},
			Outputs: []string{
				"status.capacity", "status.os", "status.kernel", "status.architecture",
				"status.version", "status.level", "status.address", "status.listening", "status.lan", "status.delegated", "status.upgrade",
				digests.FieldSupported, level.Field, alias.FieldOverlaps, pod.FieldNoMemoryCgroup, maintenance.FieldShutdown,
				device.FieldCDI, device.FieldNodes, level.FieldNoSync, fieldPoolAddresses, maintenance.FieldFoundPublic,
				maintenance.FieldSeenAddress, maintenance.FieldLackedSitePort,
			},
			Timeout: 10 * time.Second,
			Do:      host.Do(probe),
			Expect:  probed,
		}},
	}
}

func probe(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	inv, err := h.Facts().Probe(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the machine's inventory: %w", err)
	}
	address := inv.Address
	if own := in.Fields.String("spec.address"); own != "" {
		address = own
	}
	out := lifecycle.Outputs{
		"status.capacity.cpu":    api.CPU(inv.CPU),
		"status.capacity.memory": api.Bytes(inv.Memory),
		"status.os":              api.Str(inv.OS),
		"status.kernel":          api.Str(inv.Kernel),
		"status.architecture":    api.Str(inv.Architecture),
		"status.version":         api.Str(inv.Version),
		"status.level":           api.Int(inv.Level),
		digests.FieldSupported:   "true",
		level.Field:              api.Int(level.Latest()),
		"status.address":         api.Str(address),
	}
	if u := inv.Upgrade; u.Phase != "" {
		out["status.upgrade.request"], out["status.upgrade.phase"], out["status.upgrade.reason"] = api.Int(u.Request), api.Str(u.Phase), api.Str(u.Reason)
	}
	maintenance.Announce(out, inv.Shutdown)
	reportAddresses(out, fieldPoolAddresses, inv.PoolAddresses)
	reportEntrance(out, in.Previous, inv)
	if inv.Delegated {
		out["status.delegated"] = api.Bool(true)
	}
	if inv.NoMemoryCgroup {
		out[pod.FieldNoMemoryCgroup] = api.Bool(true)
	}
	if inv.NoSync != "" {
		out[level.FieldNoSync] = api.Str(inv.NoSync)
	}
	if len(inv.CDI) > 0 {
		out[device.FieldCDI] = api.List(inv.CDI...)
	}
	if len(inv.Devices) > 0 {
		out[device.FieldNodes] = api.List(inv.Devices...)
	}
	if overlaps := alias.Overlaps(inv.IPv4Networks); len(overlaps) > 0 {
		out[alias.FieldOverlaps] = api.List(overlaps...)
	}
	if inv.LAN.IsValid() {
		out["status.lan"] = api.Str(inv.LAN.String())
	}
	for port, by := range inv.Listening {
		out[api.Join("status", "listening", strconv.Itoa(int(port)))] = api.Str(by)
	}
	return out, nil
}

// ShutdownOf returns the shutdown that a machine has announced, or the zero value.
func ShutdownOf(o *lifecycle.Object) host.Shutdown { return maintenance.ShutdownOf(o) }

// probed returns the expected inventory: the previous one, with the address from the spec.
func probed(in lifecycle.Inputs) lifecycle.Outputs {
	out := in.Previous.Clone()
	if own := in.Fields.String("spec.address"); own != "" {
		out["status.address"] = api.Str(own)
	}
	return out
}

// runtime checks that the machine can run containers. The peer runs the step again when its result
// may have changed.
func runtime() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopRuntime,
		Steps: []lifecycle.Step{{
			Name:    "runtime",
			Where:   lifecycle.OnMachine,
			Reads:   []string{},
			Outputs: []string{"status.runtime", "status.runtimes", "status.fault"},
			Timeout: 30 * time.Second,
			Retry:   lifecycle.Retry{Base: time.Second, Max: 15 * time.Second},
			Do:      host.Do(checkRuntime),
		}},
	}
}

func checkRuntime(ctx context.Context, h host.Host, _ lifecycle.Inputs) (lifecycle.Outputs, error) {
	facts, err := h.Facts().Runtime(ctx)
	if err != nil {
		return nil, &lifecycle.Error{Code: api.RuntimeUnavailable, Message: err.Error(), Outputs: lifecycle.Outputs{"status.fault": api.Str(err.Error())}}
	}
	out := lifecycle.Outputs{"status.runtime": api.Str(facts.Version), "status.runtimes": api.List(facts.Runtimes...)}
	if facts.Full != "" {
		out["status.fault"] = api.Str(facts.Full)
	}
	return out, nil
}

// routes maintains the machine's part of the cluster network: its own prefix, and a route to the
// prefix of each other machine.
func routes() lifecycle.Loop {
	return lifecycle.Loop{
		Name:   LoopRoutes,
		Claims: []string{"routes:starling"},
		Steps: []lifecycle.Step{{
			Name:    "routes",
			Where:   lifecycle.OnMachine,
			Reads:   []string{"status.address", "status.wireguard", "cluster.routes"},
			Outputs: []string{"status.prefix", "status.routes"},
			Timeout: 30 * time.Second,
			Do:      host.Do(route),
		}},
	}
}

func route(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	plan := netstack.RoutePlan{Own: h.Facts().OwnPrefix()}
	tunnelled := in.Fields.String("status.wireguard.key") != ""
	machines := in.Fields.Keys("cluster.routes")
	for _, machine := range machines {
		m, err := parseRoutes(machine, in.Fields.Strings(api.Child("cluster.routes", machine)))
		if err != nil {
			continue // what one machine says about itself must not cut off the others
		}
		addRoutes(&plan, m, tunnelled && m.Key != "")
	}
	slices.SortFunc(plan.Routes, func(a, b netstack.MachineRoute) int { return strings.Compare(a.Prefix.String(), b.Prefix.String()) })
	if err := h.Network().Routes(ctx, plan); err != nil {
		return nil, fmt.Errorf("set the routes of %s: %w", in.Machine, err)
	}

	count := api.Int(len(machines))
	if recorded, ok := in.Previous["status.routes"]; ok && in.Done {
		count = recorded // a new count is not worth a result, since readers compute it
	}
	return lifecycle.Outputs{"status.prefix": api.Str(plan.Own.String()), "status.routes": count}, nil
}

// addRoutes adds the prefixes behind another machine, by its address or through a tunnel.
func addRoutes(p *netstack.RoutePlan, m netstack.TunnelPeer, tunnel bool) {
	for _, prefix := range m.Prefixes {
		p.Routes = append(p.Routes, netstack.MachineRoute{Prefix: prefix, Machine: m.Machine, Via: m.Address, Tunnel: tunnel})
	}
	if tunnel {
		p.Tunnels = append(p.Tunnels, m)
	}
}

// parseRoutes parses a machine's address, its tunnel end if it has one, and the prefixes behind it.
func parseRoutes(machine string, list []string) (m netstack.TunnelPeer, err error) {
	if len(list) == 0 {
		return m, fmt.Errorf("%s has neither an address nor prefixes", machine)
	}
	m.Machine = machine
	if m.Address, err = netip.ParseAddr(list[0]); err != nil {
		return m, fmt.Errorf("address of %s: %w", machine, err)
	}
	for _, s := range list[1:] {
		if end, ok := strings.CutPrefix(s, tunnelMark); ok {
			if m.TunnelEnd, err = parseEnd(end); err != nil {
				return m, fmt.Errorf("tunnels of %s: %w", machine, err)
			}
			continue
		}
		p, err := netip.ParsePrefix(s)
		if err != nil {
			return m, fmt.Errorf("prefix of %s: %w", machine, err)
		}
		m.Prefixes = append(m.Prefixes, p)
	}
	return m, nil
}

// readiness reports whether the machine can take pods.
func readiness() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopReadiness,
		Steps: []lifecycle.Step{{
			Name:     "ready",
			Goal:     true,
			Requires: []string{"inventory", "wireguard", "routes"},
			Wants:    []string{"runtime"}, // its failure is a fault
			Where:    lifecycle.OnMachine,
			Reads:    []string{"status.runtime", "status.fault", "lifecycle.target"},
			Outputs:  []string{"status.ready"},
			Timeout:  5 * time.Second,
			Decide:   machineReady,
		}, unlisted(), handover()},
	}
}

// machineReady returns an error for a machine with a fault, unless it is being drained. A drained
// machine takes no pods anyway, and a full disk must not prevent the drain.
func machineReady(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	fault := in.Fields.String("status.fault")
	if fault == "" || in.Fields.String("lifecycle.target") == api.TargetDrained {
		return lifecycle.Outputs{"status.ready": "true"}, nil
	}
	code := api.DiskFull
	if !in.Fields.Has("status.runtime") {
		code = api.RuntimeUnavailable
	}
	return nil, &lifecycle.Error{Code: code, Message: fault, Wait: true, Outputs: lifecycle.Outputs{"status.ready": "false"}}
}
