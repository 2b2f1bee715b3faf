package machine

import (
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/maintenance"
)

// The loops of a machine. They own its fields.
const (
	LoopReadiness = "readiness"
	LoopInventory = "inventory"
	LoopRuntime   = "runtime"
	LoopRoutes    = "routes"
	LoopWireGuard = "wireguard"
)

// FieldEvict is the field by which a drain also moves the pods that keep data in directories of the machine.
const FieldEvict = maintenance.FieldEvict

var table = api.Table{
	Name: "Machine", Plural: "machines", Aliases: []string{"node", "no", "host"}, OnMachine: true, IsMachine: true,
	Doc: "A machine is a computer in the cluster. Its key identifies it, so its address may change. " +
		"At a shutdown, its pods leave their services and stop, each after those that depend on it, and its volumes send a last " +
		"copy. After 5 minutes no pod waits for another, and after 12 the rest are killed. Their grace begins only when the machine " +
		"is silent. Shut down the voters last, since pods with failover are killed without a majority.",
	Fields: slices.Concat([]api.Field{
		{Path: "spec.labels.*", Type: api.TypeString,
			Doc: "The value of one label. Pods require it with spec.require. Voters and new copies of volumes spread by the label zone."},
		{Path: "spec.reserve.cpu", Type: api.TypeCPU, Default: `"0"`,
			Doc: "Cores that pods can't reserve."},
		{Path: "spec.reserve.memory", Type: api.TypeBytes, Default: `"0"`,
			Doc: "Memory that pods can't reserve."},
		{Path: "spec.address", Type: api.TypeString,
			Computed: "the source address of its connection to the machine that admitted it",
			Doc:      "The IP address at which the other machines reach this one."},
		{Path: "spec.wireguard", Type: api.TypeBool,
			Computed: "the peer's last --wireguard flag, or else true outside the network mode lan",
			Doc:      "Whether the machine has a WireGuard device. Two machines that both have one exchange pod traffic through a tunnel."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady, api.TargetDrained},
			Doc: "The machine's target. `peer machine drain` and `resume` write it. A drained machine runs no pods and accepts none."},
		{Path: FieldEvict, Type: api.TypeBool, Computed: "false",
			Doc: "Whether a drain also moves the pods that have onLoss: wait and write to a directory of the machine. Otherwise they stop. " +
				"`peer machine drain --evict` and `peer leave` write it."},
		{Path: "lifecycle.from", Type: api.TypeString,
			Doc: "The last target that the machine reached. A cancelled switch returns to it. `peer switch` writes it."},
		{Path: "lifecycle.mode", Type: api.TypeString, Enum: api.SwitchModes,
			Doc: "Whether another switch may replace this one (replace, the default) or not (irreversible). `peer switch --mode` writes it."},
		{Path: "lifecycle.upgrade.request", Type: api.TypeInt,
			Doc: "The number of the request. The machine tries each request once."},
		{Path: "lifecycle.upgrade.from", Type: api.TypeString,
			Doc: "The version that the machine ran at the time of the request. The request doesn't apply to any other."},
		{Path: "lifecycle.upgrade.to", Type: api.TypeString,
			Doc: "The version that the machine should run."},
		{Path: "lifecycle.upgrade.digest", Type: api.TypeString,
			Doc: "The SHA-256 of the release's archive."},
		{Path: "lifecycle.upgrade.paused", Type: api.TypeBool,
			Doc: "Whether the machine is left out until `peer upgrade finish`."},
		{Path: "lifecycle.upgrade.check", Type: api.TypeDuration,
			Doc: "How long the machine must be healthy with the new version."},
		{Path: "lifecycle.upgrade.timeout", Type: api.TypeDuration,
			Doc: "How long the machine may be unhealthy with the new version before it returns to the old one."},

		{Path: "status.capacity.cpu", Type: api.TypeCPU, Owner: LoopInventory,
			Doc: "The cores that the machine has."},
		{Path: "status.capacity.memory", Type: api.TypeBytes, Owner: LoopInventory,
			Doc: "The memory that the machine has."},
		{Path: "status.os", Type: api.TypeString, Owner: LoopInventory,
			Doc: "The operating system and its version."},
		{Path: "status.kernel", Type: api.TypeString, Owner: LoopInventory,
			Doc: "The kernel's version."},
		{Path: "status.architecture", Type: api.TypeString, Owner: LoopInventory,
			Doc: "The processor's architecture, named as in image platforms: amd64, arm64."},
		{Path: "status.version", Type: api.TypeString, Owner: LoopInventory,
			Doc: "The version of the machine's peer."},
		{Path: "status.upgrade.request", Type: api.TypeInt, Owner: LoopInventory,
			Doc: "The number of the request."},
		{Path: "status.upgrade.phase", Type: api.TypeString, Owner: LoopInventory,
			Doc: "One of checking, done and failed."},
		{Path: "status.upgrade.reason", Type: api.TypeString, Owner: LoopInventory,
			Doc: "Why the upgrade failed."},
		{Path: "status.level", Type: api.TypeInt, Owner: LoopInventory,
			Doc: "The highest cluster level that the machine's peer supports."},
		{Path: "status.address", Type: api.TypeString, Owner: LoopInventory,
			Doc: "The IP address at which the other machines currently reach this one."},
		{Path: "status.listening.*", Type: api.TypeString, Owner: LoopInventory,
			Doc: "The program that listens on this port of the machine. Only ports that pods request as host ports are checked."},
		{Path: "status.runtime", Type: api.TypeString, Owner: LoopRuntime,
			Doc: "The container runtime and its version."},
		{Path: "status.runtimes", Type: api.TypeStrings, Owner: LoopRuntime,
			Doc: "The OCI runtimes that pods can name in spec.runtime."},
		{Path: "status.fault", Type: api.TypeString, Owner: LoopRuntime,
			Doc: "Why the machine accepts no more pods: its container runtime does not answer, or a disk is nearly full. Existing pods stay."},
		{Path: "status.delegated", Type: api.TypeBool, Owner: LoopInventory,
			Doc: "Whether a custom loop named cloud provides addresses for the machine's pods, from prefixes that the cloud delegates. Only with network mode cloud."},
		{Path: "status.lan", Type: api.TypeString, Owner: LoopInventory,
			Doc: "The IPv6 prefix of the machine's LAN, which contains its pods' addresses. Only with network mode lan."},
		{Path: "status.prefix", Type: api.TypeString, Owner: LoopRoutes,
			Doc: "The machine's own IPv6 prefix in the cluster. It contains its pods' addresses, except in network mode lan."},
		{Path: "status.routes", Type: api.TypeInt, Owner: LoopRoutes,
			Doc: "The number of other machines to whose prefixes this one routes, by the log of the peer that answers."},
		{Path: "status.wireguard.key", Type: api.TypeString, Owner: LoopWireGuard,
			Doc: "The public key of the machine's WireGuard device."},
		{Path: "status.wireguard.port", Type: api.TypeInt, Owner: LoopWireGuard,
			Doc: "The UDP port that the device listens on."},
		{Path: "status.wireguard.device", Type: api.TypeString, Owner: LoopWireGuard,
			Doc: "Where the device runs: in the kernel (kernel), or in the peer (process)."},
		{Path: "status.wireguard.mtu", Type: api.TypeInt, Unit: "bytes", Owner: LoopWireGuard,
			Doc: "The largest packet that the tunnels can carry."},
		{Path: "status.ready", Type: api.TypeBool, Owner: LoopReadiness,
			Doc: "Whether the machine can accept pods."},
	}, metricsFields, recordFields),
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "spec.labels", Doc: "Labels that pods can require."},
		{Path: "spec.labels.*", Key: api.KeyLabel},
		{Path: "spec.reserve", Doc: "Resources that are reserved for the machine itself."},
		{Path: "spec.metrics", Doc: "The port at which Prometheus reads metrics, and discovers machines and pods."},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the machine should reach."},
		{Path: "lifecycle.upgrade", Doc: "The last request to run another version. `peer upgrade` writes it."},
		{Path: "status", Doc: "The observed state. Each loop writes its own fields."},
		{Path: "status.capacity", Doc: "What the machine has."},
		{Path: "status.upgrade", Doc: "The last upgrade that the machine tried."},
		{Path: "status.listening", Doc: "Programs that listen on ports that pods request as host ports, by port."},
		{Path: "status.listening.*", Key: api.KeyName},
		{Path: "status.wireguard", Doc: "The machine's WireGuard device, if it has one."},
	},
	Rules: func(_ *api.Catalog, f api.Fields, add api.Report) {
		checkMetrics(f, add)
		checkPublic(f, add)
		if s := f.String("spec.address"); f.Has("spec.address") {
			if _, err := netip.ParseAddr(s); err != nil {
				add("spec.address", "%q is not an IP address; write one without port or prefix length, as in 192.0.2.7 or 2001:db8::7", s)
			}
		}
	},
}
