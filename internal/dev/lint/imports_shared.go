package lint

func diagnoseRules() []Rule {
	return []Rule{
		{Of: "internal/diagnose/alerting", Own: []string{
			"api", "api/v1", "internal/diagnose/alerting/...", "internal/diagnose/explain", "internal/diagnose/finding", "kinds/alert",
			"lifecycle", "peer",
		}},
		{Of: "internal/diagnose/alerting/decide", Own: []string{"api", "internal/base/retry", "internal/diagnose/finding"}},
		{Of: "internal/diagnose/alerting/notify", Own: []string{"internal/diagnose/finding", "kinds/alert"}},
		{Of: "internal/diagnose/explain", Own: []string{
			"api", "crdt", "internal/diagnose/finding", "internal/spec/fork", "kinds", "lifecycle", "peer", "peer/engine",
		}},
		{Of: "internal/diagnose/facts/files", Libraries: system, Own: []string{"internal/diagnose/finding", "internal/diagnose/rules/..."}},
		{Of: "internal/diagnose/facts/quote", Own: []string{"internal/diagnose/finding", "internal/diagnose/rules/container"}},
		{Of: "internal/diagnose/facts", Libraries: system, Own: []string{
			"api", "api/v1", "crdt", "gossip", "host", "identity", "internal/data/shares",
			"internal/spec/routing", "internal/telemetry/traffic", "kinds/allow", "kinds/secret", "kinds/site", "netstack/relay",
			"internal/diagnose/facts/files", "internal/diagnose/facts/quote", "internal/diagnose/rules/...",
			"internal/diagnose/finding", "internal/logs/mask", "internal/diagnose/observe", "internal/machine/apparmor",
			"internal/machine/memory", "internal/machine/stall", "internal/machine/standby", "internal/telemetry/usage",
			"kinds/machine", "kinds/pod", "kinds/exemption", "internal/data/project",
			"kinds/volume", "lifecycle", "netstack", "netstack/linux", "netstack/linux/firewall", "netstack/policy", "netstack/service",
			"netstack/site", "netstack/wireguard", "oci", "oci/datadir", "oci/imagestore", "peer", "volumes", "kinds", "kinds/job",
		}},
		{Of: "internal/diagnose/finding", Own: []string{"api", "internal/base/lazy", "internal/base/secretname"}},
		{Of: "internal/diagnose/inspect", Own: []string{
			"api", "crdt", "identity", "internal/auth/access", "internal/diagnose/explain", "internal/diagnose/exposed",
			"internal/diagnose/finding",
			"internal/diagnose/observe", "internal/diagnose/tunnels", "internal/diagnose/zones", "internal/machine/sources",
			"internal/spec/fork", "peer",
		}},
		{Of: "internal/diagnose/exposed", Own: []string{
			"api", "crdt", "internal/diagnose/finding", "internal/machine/sources", "kinds/config", "kinds/pod", "kinds/secret", "peer",
		}},
		{Of: "internal/diagnose/observe", Libraries: wire, Own: []string{
			"api", "api/v1", "internal/diagnose/finding", "internal/logs", "internal/spec/wire", "kinds",
		}},
		{Of: "internal/diagnose/rules/rulestest", Libraries: []string{"github.com/cockroachdb/datadriven", "go.yaml.in/yaml/v4"}, Own: []string{
			"internal/diagnose/finding", "internal/diagnose/rules",
		}},
		{Of: "internal/diagnose/rules/...", Own: []string{
			"api", "internal/base/lazy", "internal/diagnose/finding", "internal/diagnose/rules/...", "internal/telemetry/traffic", "kinds/...",
		}},
		{Of: "internal/diagnose/tunnels", Own: []string{"api", "api/v1", "internal/diagnose/finding", "internal/machine/sources", "peer"}},
		{Of: "internal/diagnose/zones", Own: []string{
			"api", "api/v1", "crdt", "internal/diagnose/finding", "internal/machine/sources", "kinds/selector", "peer",
		}},
	}
}

func telemetryRules() []Rule {
	return []Rule{
		{Of: "internal/telemetry/advisor", Own: []string{
			"api", "api/v1", "internal/diagnose/finding", "internal/spec/lookup", "internal/spec/wire", "internal/telemetry/measure",
			"internal/telemetry/traffic", "kinds/deployment", "kinds/site", "lifecycle", "netstack/service", "peer", "peer/engine",
		}},
		{Of: "internal/telemetry/gather", Libraries: wire, Own: []string{
			"api", "api/v1/...", "crdt", "internal/machine/sources", "internal/spec/wire", "internal/telemetry/history",
			"internal/telemetry/measure", "internal/telemetry/traffic", "internal/telemetry/usage", "lifecycle", "oci", "peer", "volumes/record",
		}},
		{Of: "internal/telemetry/history", Own: []string{"api", "internal/telemetry/traffic"}},
		{Of: "internal/telemetry/measure", Libraries: []string{"google.golang.org/protobuf"}, Own: []string{
			"api", "api/v1", "internal/logs", "internal/spec/wire", "internal/telemetry/history", "internal/telemetry/traffic",
		}},
		{Of: "internal/telemetry/metrics", Libraries: []string{"github.com/prometheus"}, Own: []string{
			"api", "host", "internal/diagnose/explain", "internal/diagnose/finding", "internal/spec/routing",
			"internal/telemetry/traffic", "internal/telemetry/usage", "kinds/...", "lifecycle", "netstack", "netstack/service",
			"netstack/site", "peer",
		}},
		{Of: "internal/telemetry/traffic", Own: []string{"api"}},
		{Of: "internal/telemetry/usage", Libraries: system, Own: []string{
			"api", "host", "internal/telemetry/history", "internal/telemetry/traffic", "kinds", "kinds/pod", "kinds/volume",
			"lifecycle", "netstack", "oci", "peer",
		}},
	}
}

func logRules() []Rule {
	return []Rule{
		{Of: "internal/logs", Own: []string{"api", "api/v1", "internal/spec/wire", "kinds"}},
		{Of: "internal/logs/clusterlogs", Libraries: wire, Own: []string{
			"api", "api/v1/...", "crdt", "internal/logs", "internal/logs/podlogs", "internal/machine/sources", "internal/spec/wire",
			"kinds/features", "kinds/selector", "lifecycle", "oci", "peer",
		}},
		{Of: "internal/logs/mask", Own: []string{"api", "crdt", "kinds/config", "kinds/pod", "kinds/secret", "peer", "peer/engine"}},
		{Of: "internal/logs/podlogs", Libraries: system, Own: []string{"api", "api/v1", "host", "internal/logs/mask", "internal/logs", "oci"}},
		{Of: "internal/logs/podlogs/logtest", Own: []string{"api", "host", "internal/logs", "internal/logs/podlogs"}},
		{
			Of: "internal/logs/shipping",
			Libraries: []string{
				"google.golang.org/protobuf/encoding/protowire", "golang.org/x/net/http/httpguts", "golang.org/x/sys/unix",
			},
			Own: []string{
				"api", "internal/diagnose/finding", "internal/logs", "internal/logs/podlogs", "kinds/config", "kinds/features",
				"kinds/secret", "kinds/selector", "lifecycle", "oci", "peer",
			},
		},
	}
}

func authRules() []Rule {
	return []Rule{
		{Of: "internal/auth/access", Libraries: wire, Own: []string{
			"api", "api/v1/...", "crdt", "identity", "internal/spec/admit", "internal/spec/wire", "kinds", "kinds/namespace", "kinds/pod",
			"internal/spec/fork", "internal/spec/lookup", "kinds/service", "kinds/volume", "lifecycle", "peer",
		}},
		{Of: "internal/auth/audit", Own: []string{"api", "crdt", "internal/spec/verdict"}},
		{Of: "internal/auth/keyproof", Libraries: []string{"filippo.io/edwards25519"}},
		{Of: "internal/auth/login", Libraries: []string{"github.com/hiddeco/sshsig", "golang.org/x/crypto/ssh"}, Own: []string{
			"api", "crdt", "identity",
			"internal/spec/keyfile",
		}},
		{Of: "internal/auth/podsocket", Own: []string{"api", "kinds/pod", "lifecycle", "peer", "peer/engine"}},
		{Of: "internal/auth/trail", Own: []string{
			"api", "api/v1", "crdt", "identity", "internal/auth/access", "internal/auth/audit", "internal/spec/revisions",
			"internal/spec/wire", "peer",
		}},
		{Of: "internal/auth/users", Own: []string{
			"api", "api/v1/...", "crdt", "identity", "internal/auth/access", "internal/auth/audit", "internal/auth/login",
			"internal/auth/trail", "internal/machine/sources", "internal/spec/admit", "internal/spec/wire", "peer",
		}},
	}
}

func dataRules() []Rule {
	return []Rule{
		{Of: "internal/data/pair/pairtest", Own: []string{"internal/data/pair"}},
		{Of: "internal/data/pair", Own: []string{"api", "host", "kinds/volume", "lifecycle", "volumes/record"}},
		{Of: "internal/data/pair/drbd", Libraries: system, Own: []string{"internal/data/pair", "netstack", "netstack/linux"}},
		{Of: "internal/data/backups", Own: []string{
			"api", "api/v1", "kinds/volume", "volumes", "volumes/restic", "host",
		}},
		{Of: "internal/data/loss", Own: []string{
			"api", "internal/diagnose/finding", "internal/spec/fork", "internal/spec/grace", "internal/spec/lookup", "kinds/...",
			"lifecycle", "peer", "peer/engine", "peer/voters", "sched",
		}},
		{Of: "internal/data/loss/inquiry", Own: []string{
			"api", "api/v1", "internal/data/loss", "internal/diagnose/finding", "internal/machine/sources", "internal/spec/wire", "peer",
			"vault", "volumes/record",
		}},
		{Of: "internal/data/destruction", Own: []string{
			"api", "api/v1", "crdt", "internal/auth/access", "internal/spec/confine", "internal/spec/fork", "internal/spec/wire", "kinds/...",
			"peer", "volumes/record",
		}},
		{Of: "internal/data/known", Own: []string{"api", "crdt", "kinds/pod", "kinds/volume", "lifecycle", "peer", "peer/engine", "volumes"}},
		{Of: "internal/data/rollback", Own: []string{
			"api", "crdt", "host", "internal/spec/admit", "internal/spec/revisions", "kinds", "kinds/...", "lifecycle", "peer",
			"peer/engine", "peer/registry", "internal/spec/update",
		}},
		{Of: "internal/spec/verdict"},
		{Of: "internal/data/order", Own: []string{"api", "crdt"}},
		{Of: "internal/data/project", Own: []string{
			"internal/data/order", "internal/spec/verdict",
			"api", "crdt", "host", "internal/auth/audit", "internal/data/rollback", "internal/spec/admit", "internal/spec/update", "kinds/...",
			"lifecycle", "peer", "peer/engine", "peer/replica",
		}},
		{Of: "internal/data/exemptions", Own: []string{
			"api", "internal/data/project", "internal/spec/fork", "kinds/exemption", "kinds/features", "lifecycle", "peer",
		}},
		{Of: "internal/data/updater", Own: []string{
			"internal/spec/verdict",
			"api", "api/v1", "crdt", "internal/auth/access", "internal/data/project", "internal/data/rollback", "internal/diagnose/finding",
			"internal/machine/sources", "internal/spec/admit", "internal/spec/fork", "internal/spec/update", "internal/spec/wire",
			"kinds/deployment", "kinds/job", "kinds/pod", "kinds/schedule", "kinds/selector", "lifecycle", "peer", "volumes/record",
		}},
		{Of: "internal/data/shares", Libraries: system, Own: []string{"host", "netstack/linux"}},
		{Of: "internal/data/snapshots", Own: []string{
			"api", "api/v1", "internal/auth/access", "internal/data/rollback", "internal/machine/sources",
			"internal/data/project", "internal/spec/admit", "internal/spec/wire", "peer", "volumes",
		}},
		{Of: "internal/data/preflight", Own: []string{"api", "api/v1", "client", "client/text"}},
	}
}

func helperRules() []Rule {
	return []Rule{
		{Of: "internal/spec/admit", Own: []string{
			"api", "crdt", "kinds", "kinds/features", "kinds/legacy", "kinds/pod", "kinds/secret", "kinds/volume", "lifecycle", "peer",
			"peer/engine", "vault",
		}},
		{Of: "internal/spec/device", Own: []string{"internal/base/lazy"}},
		{Of: "internal/spec/envfile", Libraries: []string{"github.com/compose-spec/compose-go/v2"}, Own: []string{"internal/spec/textfile"}},
		{Of: "internal/spec/revisions", Own: []string{"api", "crdt"}},
		{Of: "internal/spec/keyfile", Libraries: []string{"golang.org/x/crypto/ssh"}, Own: []string{"internal/spec/textfile"}},
		{Of: "internal/spec/routing"},
		{Of: "internal/spec/confine", Own: []string{
			"api", "host", "internal/diagnose/finding", "internal/spec/fork", "internal/spec/update", "kinds/...", "lifecycle", "peer",
			"peer/engine",
		}},
		{Of: "internal/data/forks", Own: []string{
			"api", "api/v1", "host", "internal/auth/access", "internal/auth/audit", "internal/auth/trail", "internal/base/wake",
			"internal/data/project", "internal/data/rollback", "internal/data/snapshots", "internal/machine/sources", "internal/spec/admit",
			"internal/spec/confine", "internal/spec/fork", "internal/spec/update", "internal/spec/wire", "kinds/...", "kinds/selector",
			"lifecycle", "peer", "vault",
		}},
		{Of: "internal/spec/update", Own: []string{"api"}},
		{Of: "internal/spec/textfile"},
		{Of: "internal/spec/wire", Libraries: wire, Own: []string{"api", "api/v1"}},
		{Of: "internal/machine/apparmor", Libraries: runtimes},
		{
			Of:        "internal/machine/devices",
			Libraries: []string{"github.com/opencontainers/runtime-spec", "tags.cncf.io/container-device-interface"},
			Own:       []string{"internal/spec/device"},
		},
		{Of: "internal/machine/memory"},
		{Of: "internal/machine/stall"},
		{Of: "internal/machine/sources", Own: []string{
			"api", "api/v1/...", "internal/spec/wire", "kinds/volume", "lifecycle", "peer", "volumes/record",
		}},
		{Of: "internal/machine/standby", Libraries: system, Own: []string{"host", "netstack/dns", "netstack/linux", "netstack/service"}},
		{Of: "internal/base/..."},
		{Of: "internal/base/printable", Libraries: wire},
		{Of: "internal/base/rpc", Libraries: wire},
		{Of: "internal/base/secretname", Own: []string{"internal/base/lazy"}},
	}
}
