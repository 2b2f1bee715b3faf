package lint

import (
	"slices"
)

func daemonRules() []Rule {
	return []Rule{
		{Of: "daemon", Libraries: append([]string{"golang.org/x/sync/singleflight"}, system...), Own: []string{
			"acme", "api", "api/v1", "backup", "crdt", "daemon/follower", "daemon/internal/...", "gossip", "gossip/join", "host",
			"identity", "internal/auth/keyproof", "internal/auth/podsocket", "internal/compat/format1", "internal/data/shares",
			"internal/machine/stall",
			"internal/diagnose/alerting", "internal/diagnose/explain", "internal/diagnose/facts", "internal/logs/mask",
			"internal/diagnose/finding",
			"internal/logs/podlogs", "internal/logs/shipping", "internal/machine/apparmor", "internal/machine/memory",
			"internal/machine/standby", "internal/telemetry/advisor", "internal/telemetry/history", "internal/telemetry/measure",
			"internal/telemetry/metrics", "internal/telemetry/usage", "kinds/alert", "kinds/config", "kinds/machine", "lifecycle",
			"internal/data/pair/drbd", "internal/machine/devices", "internal/machine/stephost", "peer/voters",
			"netstack/...", "oci", "oci/datadir", "oci/imagestore", "peer", "peer/engine", "server", "store", "upgrade", "vault",
			"volumes",
			"internal/data/exemptions", "internal/data/project", "internal/data/updater",
		}},
		{Of: "daemon/follower", Libraries: system, Own: []string{
			"api", "crdt", "host", "internal/spec/routing", "internal/telemetry/traffic", "kinds/...", "lifecycle", "netstack/...",
			"peer", "peer/engine", "peer/registry", "peer/turn", "internal/spec/grace", "internal/spec/fork",
		}},
	}
}

func daemonPartRules() []Rule {
	return []Rule{
		{Of: "daemon/internal/admission", Own: []string{"api", "crdt", "gossip", "identity", "peer"}},
		{Of: "daemon/internal/gate", Libraries: kernel, Own: []string{"netstack", "netstack/linux", "netstack/relay"}},
		{Of: "daemon/internal/home", Libraries: system, Own: []string{
			"api", "backup", "crdt", "gossip", "gossip/join", "identity", "internal/compat/format1", "internal/telemetry/history",
			"netstack/linux", "netstack/wireguard", "peer", "peer/registry", "peer/replica", "peer/turn", "peer/voters", "store",
			"upgrade", "vault", "volumes",
		}},
		{Of: "daemon/internal/images", Own: []string{
			"api", "daemon/internal/pressure", "daemon/internal/settings", "host", "internal/spec/lookup", "kinds/config", "kinds/pod",
			"kinds/secret", "kinds/volume", "lifecycle", "oci/imagestore", "peer", "peer/engine", "sched",
		}},
		{Of: "daemon/internal/downgrade", Own: []string{"api", "kinds", "kinds/exemption", "kinds/features", "lifecycle", "peer"}},
		{Of: "daemon/internal/inventory", Libraries: system, Own: []string{
			"api", "daemon/internal/pressure", "gossip", "host", "internal/machine/devices", "internal/machine/memory", "netstack/linux",
			"kinds/features", "oci", "peer", "peer/engine", "peer/replica",
		}},
		{Of: "daemon/internal/mesh", Own: []string{
			"api", "api/v1", "crdt", "daemon/internal/admission", "daemon/internal/home", "gossip", "gossip/join", "identity",
			"internal/auth/login", "netstack/clat", "netstack/linux", "oci/imagestore", "peer", "peer/turn", "peer/wire", "server",
			"upgrade", "volumes", "internal/diagnose/inspect", "kinds/volume", "peer/engine", "internal/spec/grace",
		}},
		{Of: "daemon/internal/placed", Own: []string{
			"api", "host", "internal/data/shares", "internal/diagnose/finding", "internal/logs/mask", "internal/logs",
			"internal/spec/fork", "internal/telemetry/usage", "kinds/pod", "kinds/volume", "lifecycle", "netstack/linux", "oci",
			"oci/datadir", "oci/imagestore", "peer", "peer/engine", "volumes", "internal/data/known",
		}},
		{Of: "daemon/internal/podnet", Own: []string{
			"api", "crdt", "host", "netstack", "netstack/clat", "netstack/linux", "netstack/relay", "netstack/service",
			"netstack/wireguard", "peer",
		}},
		{Of: "daemon/internal/pressure", Libraries: system, Own: []string{"api", "host", "oci", "oci/imagestore", "peer", "peer/engine"}},
		{Of: "daemon/internal/probes", Libraries: probes, Own: []string{
			"api", "host", "internal/diagnose/finding", "internal/logs/mask", "kinds/pod", "lifecycle", "oci", "peer",
			"peer/engine",
		}},
		{Of: "daemon/internal/secrets", Own: []string{
			"api", "api/v1", "crdt", "gossip", "kinds/config", "kinds/secret", "oci/imagestore", "peer", "peer/turn", "server", "vault",
		}},
		{Of: "daemon/internal/serve", Own: []string{"identity", "internal/auth/login", "oci/imagestore", "peer", "server"}},
		{Of: "daemon/internal/settings", Own: []string{"api", "peer"}},
		{Of: "daemon/internal/shutdown", Own: []string{"host", "oci", "peer", "peer/engine"}},
		{Of: "daemon/internal/portrelay", Libraries: system, Own: []string{
			"api", "api/v1", "internal/diagnose/finding", "internal/diagnose/observe", "kinds/config", "kinds/pod", "lifecycle", "netstack",
			"netstack/linux", "netstack/relay", "netstack/service", "peer", "kinds/exemption",
		}},
		{Of: "daemon/internal/sleep", Libraries: system, Own: []string{
			"api", "api/v1", "daemon/internal/gate", "internal/diagnose/finding", "internal/diagnose/observe", "kinds/pod", "lifecycle",
			"crdt", "peer", "peer/engine",
		}},
		{Of: "daemon/internal/syncports", Libraries: kernel, Own: []string{"netstack", "netstack/linux", "netstack/linux/nft"}},
		{Of: "daemon/internal/tunnels", Own: []string{"api/v1", "crdt", "gossip", "host", "identity", "netstack/wireguard"}},
		{Of: "daemon/internal/withdrawal", Own: []string{
			"api", "daemon/internal/pressure", "gossip", "kinds/pod", "peer", "store", "volumes",
		}},
	}
}

func serverRules() []Rule {
	return []Rule{
		{Of: "server", Libraries: wire, Own: []string{
			"internal/spec/verdict",
			"api", "api/v1/...", "crdt", "host", "identity", "internal/auth/access", "internal/auth/audit", "internal/auth/login",
			"internal/auth/podsocket", "internal/auth/trail", "internal/auth/users", "internal/data/backups",
			"internal/data/loss/inquiry", "internal/data/rollback", "internal/data/snapshots", "internal/diagnose/explain",
			"internal/diagnose/finding", "internal/diagnose/inspect", "internal/diagnose/observe", "internal/diagnose/tunnels",
			"internal/diagnose/zones", "internal/logs", "internal/logs/clusterlogs", "internal/logs/podlogs", "internal/machine/sources",
			"internal/spec/admit", "internal/spec/revisions", "internal/spec/wire", "internal/telemetry/gather",
			"internal/telemetry/measure", "internal/telemetry/metrics", "internal/telemetry/traffic", "internal/telemetry/usage",
			"lifecycle", "oci", "oci/imagestore", "peer", "peer/engine", "peer/replica", "server/internal/...", "vault", "volumes",
			"volumes/record",
			"internal/data/project", "internal/data/updater", "internal/spec/fork", "internal/data/forks", "internal/data/destruction",
		}},
		{Of: "server/internal/cache", Own: []string{"api", "api/v1"}},
		{Of: "server/internal/changes", Own: []string{
			"api", "api/v1", "host", "internal/auth/access", "internal/auth/trail", "internal/machine/sources", "internal/spec/admit",
			"internal/spec/wire", "lifecycle", "peer", "server/internal/present", "server/internal/secrets", "vault", "volumes/record",
			"internal/data/rollback", "internal/data/snapshots", "internal/diagnose/finding",
			"internal/auth/audit", "internal/spec/confine", "internal/base/wake", "internal/data/destruction",
			"internal/data/order", "internal/data/project", "internal/spec/update", "kinds/config",
		}},
		{Of: "server/internal/machines", Libraries: wire, Own: []string{
			"api", "api/v1/...", "crdt", "identity", "internal/auth/access", "internal/auth/audit", "internal/auth/trail",
			"internal/data/destruction", "internal/machine/sources", "internal/spec/admit", "internal/spec/wire", "kinds/features", "peer",
		}},
		{Of: "server/internal/maintenance", Own: []string{
			"api", "api/v1", "internal/machine/sources", "internal/spec/routing", "internal/spec/wire", "kinds/maintenancemode",
			"kinds/podset", "kinds/site", "lifecycle", "peer",
		}},
		{Of: "server/internal/oneoff", Own: []string{
			"api", "internal/auth/access", "internal/diagnose/inspect", "internal/logs", "internal/machine/sources", "internal/spec/wire",
			"kinds/job", "kinds/pod", "kinds/podset", "kinds/volume", "lifecycle", "peer",
		}},
		{Of: "server/internal/turns", Own: []string{
			"api", "api/v1", "crdt", "internal/base/wake", "internal/data/project", "internal/machine/sources", "peer",
		}},
		{Of: "server/internal/untrusted", Libraries: wire, Own: []string{"api/v1", "internal/spec/wire", "internal/telemetry/gather"}},
		{Of: "server/internal/loops", Own: []string{"api", "api/v1", "host", "internal/spec/wire", "lifecycle", "peer"}},
		{Of: "server/internal/present", Own: []string{
			"api", "api/v1", "crdt", "internal/data/project", "internal/diagnose/alerting", "internal/diagnose/explain",
			"internal/diagnose/finding", "internal/diagnose/observe", "internal/machine/sources", "internal/spec/fork",
			"internal/spec/revisions", "internal/spec/wire", "kinds/pod", "kinds/selector", "kinds/service", "kinds/site", "lifecycle",
			"kinds/features", "peer", "peer/engine", "peer/replica",
		}},
		{Of: "server/internal/secrets", Own: []string{
			"api", "api/v1/...", "crdt", "internal/diagnose/inspect", "internal/machine/sources", "internal/spec/admit",
			"internal/spec/wire", "peer", "vault",
		}},
	}
}

func programRules() []Rule {
	return []Rule{
		{Of: "cmd/peer/internal/exit", Libraries: []string{"github.com/spf13/cobra"}},
		{
			Of: "cmd/peer/internal/terminal", Libraries: slices.Concat(system, wire, []string{"github.com/spf13/cobra", "golang.org/x/term"}),
			Own: []string{"api", "api/v1", "client", "client/text", "cmd/peer/internal/exit"},
		},
		{Of: "cmd/peer/internal/command", Libraries: slices.Concat(wire, []string{"github.com/spf13"}), Own: []string{
			"api", "api/v1", "client/...", "cmd/peer/internal/terminal", "compose", "internal/auth/login", "kinds/...", "remote",
			"internal/data/preflight",
		}},
		{Of: "cmd/...", Libraries: []string{everything}, Own: []string{everything}},
		{Of: "cmd/peer/internal/web", Libraries: slices.Concat(wire, []string{"github.com/coder/websocket"}), Own: []string{
			"api", "api/v1", "client", "client/secrets",
		}},
		{Of: "upgrade", Libraries: slices.Concat(wire, []string{"aead.dev/minisign"}), Own: []string{
			"api", "api/v1/...", "client", "host", "release",
		}},
		{Of: "backup", Libraries: []string{"filippo.io/age", "golang.org/x/crypto/ssh"}, Own: []string{
			"crdt", "identity", "peer", "peer/replica", "store", "vault",
			"internal/spec/keyfile",
		}},
		{Of: "release/...", Libraries: []string{"aead.dev/minisign"}, Own: []string{"release"}},
		{Of: "remote", Libraries: []string{"google.golang.org/protobuf"}, Own: []string{
			"api", "api/v1", "client", "internal/auth/login", "internal/diagnose/finding",
		}},
		{Of: "remote/sshtest", Libraries: []string{"golang.org/x/crypto/ssh"}},
		{Of: "systemd", Own: []string{"api", "daemon", "netstack/linux"}},
	}
}

func toolRules() []Rule {
	return []Rule{
		{Of: "lab", Libraries: system, Own: []string{
			"api", "api/v1/...", "client", "internal/data/shares", "netstack/linux", "netstack/linux/lan", "netstack/site", "oci",
			"oci/datadir", "volumes",
		}},
		{Of: "e2e", Libraries: []string{everything}, Own: []string{everything}},
		{Of: "examples/..."},
		{Of: "examples/loops/...", Own: []string{"api", "loop"}},
		{Of: "internal/dev/...", Libraries: []string{everything}, Own: []string{everything}},
		{Of: "internal/dev/dnstest", Libraries: []string{"github.com/miekg/dns"}},
		{Of: "internal/compat/...", Libraries: []string{everything}, Own: []string{everything}},
	}
}
