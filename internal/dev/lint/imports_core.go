package lint

import (
	"slices"
)

func userRules() []Rule {
	return []Rule{
		{Of: "api", Libraries: []string{"go.yaml.in/yaml/v4"}, Own: []string{"internal/spec/textfile"}},
		{Of: "api/v1/...", Libraries: wire, Own: []string{"api/v1"}},
		{Of: "client/...", Libraries: slices.Concat(wire, []string{"go.yaml.in/yaml/v4"}), Own: []string{
			"api", "api/v1/...", "client", "internal/spec/fork", "internal/spec/textfile", "internal/spec/wire", "kinds",
		}},
		{Of: "client/forward", Libraries: slices.Concat(system, []string{"github.com/vishvananda/netlink"}), Own: []string{
			"api/v1", "client",
		}},
		{Of: "client/secrets", Own: []string{
			"api", "api/v1", "client", "internal/spec/envfile", "kinds/secret", "internal/spec/routing", "internal/spec/textfile",
			"kinds/config",
		}},
		{Of: "client/volumes", Own: []string{"api", "api/v1", "client", "client/text", "host", "internal/data/preflight", "kinds/volume"}},
		{Of: "client/workloads", Own: []string{"api", "api/v1", "client", "kinds/..."}},
		{Of: "loop", Libraries: wire, Own: []string{"api", "api/v1/...", "client", "kinds/custom"}},
		{Of: "compose", Libraries: []string{
			"github.com/compose-spec/compose-go/v2", "github.com/distribution/reference", "go.yaml.in/yaml/v4",
		}, Own: []string{
			"api", "api/v1", "client", "compose/internal/...", "host", "internal/spec/envfile", "internal/spec/routing",
			"internal/spec/device", "internal/spec/fork", "internal/spec/textfile", "internal/spec/update", "kinds/...", "lifecycle", "sched",
		}},
		{
			Of: "compose/internal/proxy",
			Libraries: []string{
				"github.com/BurntSushi/toml", "github.com/compose-spec/compose-go/v2", "go.yaml.in/yaml/v4",
			},
			Own: []string{"compose/internal/computer", "internal/spec/textfile"},
		},
		{Of: "compose/internal/computer"},
		{
			Of:        "deploy",
			Libraries: slices.Concat(registry, []string{"github.com/klauspost/compress/zstd", "github.com/distribution/reference"}),
			Own: []string{
				"internal/spec/verdict",
				"api", "api/v1", "client", "client/text", "compose", "internal/data/preflight", "internal/spec/forkinfo", "kinds/...",
			},
		},
	}
}

func decisionRules() []Rule {
	return []Rule{
		{Of: "crdt"},
		{Of: "lifecycle", Own: []string{"api", "internal/base/retry", "internal/diagnose/finding"}},
		{Of: "sched", Own: []string{"api"}},
		{Of: "identity", Own: []string{"api", "crdt", "internal/base/fsync"}},
		{Of: "quorum", Own: []string{"crdt"}},
		{Of: "rules", Libraries: []string{"cel.dev/cel-go"}, Own: []string{"api", "kinds/custom"}},
		{Of: "kinds/...", Own: []string{
			"api", "host", "internal/auth/keyproof", "internal/base/lazy", "internal/base/retry", "internal/base/secretname",
			"internal/diagnose/finding", "internal/base/labels", "internal/spec/device", "internal/spec/lookup", "internal/spec/routing",
			"kinds/...", "lifecycle", "netstack", "netstack/policy", "netstack/service", "sched",
			"internal/spec/update", "internal/machine/stephost", "internal/spec/stepview", "internal/base/claims", "internal/spec/grace",
			"internal/spec/fork",
		}},
		{Of: "kinds/kindtest", Own: []string{"api", "host", "lifecycle", "volumes/volumetest"}},
		{Of: "kinds/schedule", Libraries: []string{"github.com/robfig/cron/v3"}, Own: []string{"api"}},
		{Of: "kinds/site", Libraries: []string{"golang.org/x/net/idna"}, Own: []string{
			"api", "host", "internal/base/lazy", "internal/diagnose/finding", "internal/spec/routing", "kinds/...", "lifecycle",
			"internal/spec/lookup", "netstack", "netstack/service", "internal/machine/stephost", "internal/spec/stepview", "sched",
		}},
		{Of: "internal/spec/lookup", Own: []string{"api", "lifecycle"}},
		{Of: "internal/spec/stepview", Own: []string{"api", "internal/spec/lookup", "lifecycle"}},
		{Of: "internal/spec/grace", Own: []string{"api", "lifecycle"}},
		{Of: "internal/spec/fork", Own: []string{"api", "crdt", "internal/base/lazy", "internal/spec/routing", "lifecycle", "sched"}},
		{Of: "internal/spec/forkinfo", Own: []string{"api", "api/v1", "client", "internal/spec/fork"}},
		{Of: "internal/spec/stoporder", Own: []string{"kinds/pod", "lifecycle"}},
		{Of: "host", Own: []string{"api", "lifecycle", "netstack"}},
		{Of: "internal/machine/stephost", Own: []string{"api", "host", "lifecycle"}},
	}
}

func coreRules() []Rule {
	return []Rule{
		{Of: "peer", Own: []string{
			"api", "crdt", "host", "identity", "internal/auth/audit", "kinds", "kinds/custom", "kinds/features", "kinds/namespace",
			"kinds/deployment", "kinds/exemption", "kinds/pod", "kinds/selector", "kinds/volume", "lifecycle", "peer/...",
			"internal/spec/lookup", "internal/spec/update", "internal/machine/stephost", "internal/data/order", "kinds/config",
		}},
		{Of: "peer/engine", Own: []string{
			"api", "crdt", "host", "internal/base/queue", "kinds/...", "lifecycle", "peer/engine/note", "peer/registry", "peer/replica",
			"internal/spec/lookup", "internal/spec/stepview", "internal/spec/stoporder", "peer/turn", "peer/voters", "sched",
			"internal/spec/grace",
		}},
		{Of: "peer/engine/note", Own: []string{"lifecycle"}},
		{Of: "peer/registry", Own: []string{"api", "crdt", "kinds", "kinds/custom", "lifecycle", "rules"}},
		{Of: "peer/replica", Own: []string{"api", "crdt", "identity", "kinds", "lifecycle", "peer/turn", "peer/wire"}},
		{Of: "peer/turn", Own: []string{"crdt", "host", "identity", "lifecycle", "peer/wire"}},
		{Of: "peer/voters", Own: []string{"crdt", "host", "identity", "peer/turn", "peer/wire", "quorum", "sched"}},
		{Of: "peer/wire", Own: []string{"crdt", "quorum"}},
		{Of: "sim", Own: []string{
			"api", "crdt", "host", "identity", "internal/base/queue", "internal/diagnose/explain", "internal/diagnose/finding",
			"internal/spec/admit", "kinds/...", "lifecycle", "netstack", "peer/...", "quorum", "sched", "sim/...", "vault",
			"volumes/record", "volumes/volumetest", "internal/data/pair", "internal/data/pair/pairtest", "internal/machine/stephost",
			"internal/spec/stepview", "internal/spec/grace",
		}},
		{Of: "sim/disk", Own: []string{"crdt"}},
		{Of: "sim/random", Own: []string{"crdt", "quorum"}},
		{Of: "sim/specs", Own: []string{"api", "host", "kinds/pod", "peer", "sim/random"}},
	}
}
