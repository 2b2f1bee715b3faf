package lint

import "slices"

// Rule says which packages a package may import beside the standard library.
type Rule struct {
	// Of is the pattern of the packages to which the rule applies. A pattern that ends in /... also matches all
	// packages below. If several patterns match, the longest applies.
	Of string
	// Own lists the packages of this module that they may import, as patterns.
	Own []string
	// Libraries lists other modules, or parts of them, that they may import.
	Libraries []string
}

const everything = "..."

// Libraries that several rules allow.
var (
	system   = []string{"golang.org/x/sys/unix", "golang.org/x/sync/errgroup"}
	probes   = []string{"google.golang.org/grpc"} // probes use the protocol of the container
	wire     = []string{"connectrpc.com/connect", "google.golang.org/protobuf"}
	kernel   = append([]string{"github.com/google/nftables", "github.com/vishvananda/netlink", "github.com/vishvananda/netns", "github.com/mdlayher/ndp", "github.com/mdlayher/netlink", "github.com/cilium/ebpf", "golang.zx2c4.com/wireguard", "golang.org/x/net"}, system...)
	registry = []string{"github.com/google/go-containerregistry"}
	runtimes = append([]string{
		"github.com/containerd", "github.com/moby/sys/signal", "github.com/moby/sys/user", "github.com/opencontainers",
		"github.com/distribution/reference", "github.com/sirupsen/logrus",
	}, system...)
)

// Rules returns the import rules of all packages. Imports that they don't list are forbidden.
// docs/adr/0002-packages.md explains them.
func Rules() []Rule {
	return slices.Concat(coreRules(), outerRules(), remoteRules(), programRules(), machineRules(), siteRules(), alertRules(), fileRules())
}

func coreRules() []Rule {
	return []Rule{
		// Basic vocabulary, used everywhere.
		{Of: "api", Own: []string{"internal/spec/textfile"}, Libraries: []string{"go.yaml.in/yaml/v4"}},
		{Of: "api/v1/...", Own: []string{"api/v1"}, Libraries: wire},
		{Of: "crdt"},
		{Of: "internal/base/lazy"},
		// Decisions: pure packages, and the core that consists of them.
		{Of: "identity", Own: []string{"api", "crdt", "internal/base/fsync"}},
		{Of: "lifecycle", Own: []string{"api", "internal/diagnose/finding"}},
		{Of: "internal/diagnose/finding", Own: []string{"api", "internal/base/lazy"}},
		{Of: "internal/auth/keyproof", Libraries: []string{"filippo.io/edwards25519"}},
		{Of: "internal/diagnose/explain", Own: []string{"api", "crdt", "internal/diagnose/finding", "kinds", "kinds/config", "lifecycle", "peer", "peer/engine"}},
		{Of: "internal/data/rollback", Own: []string{"api", "crdt", "host", "kinds", "kinds/...", "lifecycle", "peer", "peer/engine"}},
		{Of: "internal/data/loss", Own: []string{
			"api", "internal/diagnose/finding", "kinds/...", "lifecycle", "peer", "peer/engine", "peer/voters", "sched",
		}},
		{Of: "sched", Own: []string{"api"}},
		{Of: "quorum", Own: []string{"crdt"}},
		{Of: "rules", Own: []string{"api", "kinds/custom"}, Libraries: []string{"cel.dev/cel-go"}},
		{Of: "host", Own: []string{"api", "lifecycle", "netstack"}},
		{Of: "kinds/...", Own: []string{
			"api", "host", "internal/diagnose/finding", "internal/spec/routing", "kinds/...", "lifecycle", "netstack", "netstack/service", "netstack/policy",
			"sched", "internal/auth/keyproof", "internal/base/lazy",
		}},
		{
			Of: "kinds/site",
			Own: []string{
				"api", "host", "internal/diagnose/finding", "internal/base/lazy", "internal/spec/routing", "kinds/...", "lifecycle", "netstack", "netstack/service",
			},
			Libraries: []string{"golang.org/x/net/idna"},
		},
		{Of: "kinds/schedule", Own: []string{"api"}, Libraries: []string{"github.com/robfig/cron/v3"}},
		{Of: "kinds/kindtest", Own: []string{"api", "host", "lifecycle", "volumes/volumetest"}},
		{Of: "volumes/record", Own: []string{"api", "host", "lifecycle"}},
		{Of: "volumes/volumetest", Own: []string{"api", "host", "kinds/volume", "lifecycle", "volumes/record"}},
		{Of: "peer", Own: []string{
			"api", "crdt", "host", "identity", "kinds", "kinds/custom", "kinds/features", "kinds/pod", "kinds/volume", "lifecycle", "peer/...",
			"internal/auth/audit", "kinds/namespace", "kinds/selector",
		}},
		{Of: "internal/auth/audit", Own: []string{"api", "crdt"}},
		{Of: "peer/wire", Own: []string{"crdt", "quorum"}},
		{Of: "peer/engine", Own: []string{"api", "crdt", "host", "kinds/...", "lifecycle", "internal/base/queue", "peer/engine/note", "peer/registry", "peer/replica", "peer/turn", "peer/voters", "sched"}},
		{Of: "peer/engine/note", Own: []string{"lifecycle"}},
		{Of: "peer/registry", Own: []string{"api", "crdt", "kinds", "kinds/custom", "lifecycle", "rules"}},
		{Of: "peer/replica", Own: []string{"api", "crdt", "identity", "kinds", "lifecycle", "peer/turn", "peer/wire"}},
		{Of: "peer/turn", Own: []string{"crdt", "host", "identity", "lifecycle", "peer/wire"}},
		{Of: "peer/voters", Own: []string{"crdt", "host", "identity", "peer/turn", "peer/wire", "quorum", "sched"}},
		{Of: "sim", Own: []string{
			"api", "crdt", "host", "identity", "internal/spec/admit", "internal/diagnose/explain", "internal/diagnose/finding", "internal/base/queue", "kinds/...",
			"lifecycle", "netstack", "peer/...", "quorum", "sched", "sim/...", "vault", "volumes/record", "volumes/volumetest",
		}},
		{Of: "internal/base/queue"},
		{Of: "internal/base/printable", Own: []string{"internal/base/lazy"}, Libraries: wire},
		{Of: "sim/random", Own: []string{"crdt", "quorum"}},
		{Of: "sim/specs", Own: []string{"api", "host", "kinds/pod", "peer", "sim/random"}},
		{Of: "sim/disk", Own: []string{"crdt"}},
	}
}

func outerRules() []Rule {
	return []Rule{
		// Network: plans, algorithms, and the code that applies them to a kernel.
		{Of: "netstack", Own: []string{"api", "internal/base/lazy"}},
		{Of: "netstack/xlat"},
		{Of: "netstack/dns64", Own: []string{"netstack/xlat"}, Libraries: []string{"github.com/miekg/dns"}},
		{Of: "netstack/linux/firewall", Own: []string{"netstack", "netstack/linux/nft"},
			Libraries: append([]string{"github.com/google/nftables"}, system...)},
		{Of: "netstack/wireguard", Own: []string{"netstack/wireguard/internal/udpstream", "internal/base/wake", "netstack", "netstack/linux"}, Libraries: kernel},
		{Of: "netstack/...", Own: []string{"api", "host", "internal/base/lobby", "netstack/...", "internal/base/wake"}, Libraries: append([]string{"github.com/miekg/dns"}, kernel...)},
		// Disk, connections and containerd.
		{Of: "store", Own: []string{"api", "crdt", "internal/base/fsync"}, Libraries: append([]string{"github.com/dgraph-io/badger/v4"}, system...)},
		{Of: "store/storetest", Own: []string{"crdt", "store"}},
		{Of: "gossip", Own: []string{"crdt", "identity", "internal/base/lobby", "internal/base/wake"}, Libraries: append([]string{
			"github.com/hashicorp/memberlist", "github.com/hashicorp/serf/coordinate", "github.com/hashicorp/go-msgpack/v2/codec",
		}, system...)},
		{Of: "gossip/join", Own: []string{"api", "crdt", "gossip", "identity", "internal/base/lobby"}},
		{Of: "oci", Libraries: runtimes, Own: []string{
			"api", "crdt", "host", "identity", "oci/internal/keeper", "internal/base/keyed", "internal/base/printable",
			"internal/machine/standby", "internal/base/wake", "lifecycle", "netstack/relay",
			"oci/confine", "oci/datadir", "oci/declared", "oci/fault", "oci/imagestore", "oci/reaper", "oci/seed", "oci/tree", "oci/users",
		}},
		{Of: "internal/machine/apparmor", Libraries: runtimes},
		{Of: "oci/confine", Own: []string{"host"}, Libraries: runtimes},
		{Of: "oci/declared", Own: []string{"host"}, Libraries: runtimes},
		{Of: "oci/reaper", Own: []string{"host"}, Libraries: system},
		{Of: "oci/seed", Own: []string{"host", "oci/tree"}, Libraries: system},
		{Of: "oci/users", Own: []string{"host", "oci/seed", "oci/tree"}, Libraries: runtimes},
		{Of: "oci/datadir", Own: []string{"host"}, Libraries: runtimes},
		{Of: "acme", Own: []string{"api", "host", "acme/internal/dns01", "internal/base/retryafter", "internal/base/wake", "lifecycle"},
			Libraries: []string{"github.com/mholt/acmez/v3"}},
		{Of: "acme/internal/dns01", Own: []string{"internal/base/wake"}, Libraries: []string{"github.com/libdns", "github.com/miekg/dns"}},
		{Of: "internal/dev/dnstest", Libraries: []string{"github.com/miekg/dns"}},
		{Of: "acme/acmetest", Libraries: []string{"github.com/letsencrypt/pebble/v2", "github.com/miekg/dns"}},
		{Of: "vault", Own: []string{"api", "crdt", "internal/base/fsync", "internal/base/wake", "kinds/secret", "kinds/selector", "lifecycle", "peer"}},
		{Of: "volumes", Own: []string{"api", "api/v1", "crdt", "host", "internal/base/fsync", "internal/base/wake", "kinds/volume", "lifecycle", "netstack/linux", "volumes/..."}, Libraries: append(wire, system...)},
		{Of: "volumes/mirror", Own: []string{"internal/base/fsync"}, Libraries: append([]string{"github.com/zeebo/xxh3"}, system...)},
		{Of: "volumes/restic", Libraries: system},
		{Of: "client/volumes", Own: []string{"api", "api/v1", "client", "client/text", "host", "internal/base/wake", "kinds/volume"}},
		{Of: "client/workloads", Own: []string{"api", "api/v1", "client", "internal/base/wake", "kinds/..."}},
		{Of: "oci/fault", Own: []string{"api", "lifecycle"}, Libraries: runtimes},
		{Of: "oci/imagestore", Own: []string{"api", "host", "internal/base/keyed", "internal/base/retryafter", "internal/base/wake", "lifecycle", "oci/fault"},
			Libraries: append([]string{"golang.org/x/net/http/httpproxy"}, runtimes...)},
		{Of: "client/forward", Own: []string{"api/v1", "client"}, Libraries: append([]string{"github.com/vishvananda/netlink"}, system...)},
		{Of: "deploy", Own: []string{
			"api", "api/v1", "client", "client/text", "client/volumes", "compose", "internal/base/progress", "internal/base/wake", "kinds/...",
		},
			Libraries: append([]string{"github.com/klauspost/compress/zstd", "github.com/distribution/reference"}, registry...)},
		{Of: "oci/tree", Libraries: system},
		{Of: "oci/testimage", Libraries: registry},
	}
}

func programRules() []Rule {
	return []Rule{
		// A running peer, and its clients.
		{Of: "server", Libraries: wire, Own: []string{
			"api", "api/v1/...", "crdt", "host", "identity", "internal/auth/podsocket", "internal/base/printable",
			"internal/telemetry/measure", "internal/telemetry/traffic", "internal/telemetry/history", "internal/telemetry/usage",
			"internal/logs", "internal/logs/podlogs", "kinds/features", "kinds/selector", "internal/data/rollback", "internal/data/loss",
			"internal/auth/access", "internal/spec/admit", "internal/diagnose/explain", "internal/diagnose/finding",
			"internal/auth/login", "internal/data/backups", "internal/diagnose/observe", "internal/telemetry/metrics", "internal/base/wake", "lifecycle",
			"internal/auth/audit", "oci", "oci/imagestore", "peer", "peer/engine", "peer/replica", "vault", "volumes", "volumes/record",
			"internal/base/lazy",
		}},
		{Of: "internal/spec/admit", Own: []string{
			"api", "crdt", "kinds", "kinds/features", "kinds/legacy", "kinds/pod", "kinds/secret", "kinds/volume", "lifecycle",
			"peer", "peer/engine", "vault",
		}},
		{
			Of:        "internal/telemetry/measure",
			Own:       []string{"api", "api/v1", "internal/telemetry/history", "internal/logs", "internal/base/printable", "internal/telemetry/traffic"},
			Libraries: []string{"google.golang.org/protobuf"},
		},
		{Of: "internal/telemetry/advisor", Own: []string{
			"api", "api/v1", "internal/diagnose/finding", "internal/telemetry/measure", "internal/telemetry/traffic", "internal/base/wake", "kinds/deployment", "kinds/site",
			"lifecycle", "netstack/service", "peer", "peer/engine",
		}},
		{Of: "cmd/peer/internal/web", Own: []string{"api", "api/v1", "client"}, Libraries: append([]string{"github.com/coder/websocket"}, wire...)},
		{Of: "internal/auth/podsocket", Own: []string{"api", "internal/base/wake", "kinds/pod", "lifecycle", "peer", "peer/engine"}},
		{Of: "internal/data/backups", Own: []string{"api", "api/v1", "kinds/volume", "volumes", "volumes/restic"}},
		{Of: "internal/auth/access", Own: []string{"api", "api/v1/...", "crdt", "identity", "kinds", "kinds/namespace", "kinds/pod"}, Libraries: wire},
		{
			Of: "internal/auth/login", Own: []string{"api", "crdt", "identity", "internal/base/printable", "internal/base/progress"},
			Libraries: []string{"github.com/hiddeco/sshsig", "golang.org/x/crypto/ssh"},
		},
		{Of: "daemon", Libraries: system, Own: []string{
			"internal/telemetry/advisor", "internal/telemetry/measure", "internal/telemetry/history", "internal/telemetry/metrics", "kinds/machine",
			"internal/logs", "internal/machine/standby", "kinds/features", "kinds/selector",
			"internal/diagnose/alerting", "internal/diagnose/explain", "internal/auth/keyproof", "kinds/alert",
			"acme", "api", "api/v1/...", "backup", "crdt", "daemon/follower", "gossip", "gossip/join", "host", "identity",
			"internal/machine/apparmor", "internal/compat/format1", "internal/diagnose/finding", "internal/base/fsync", "internal/base/heap", "internal/auth/login",
			"internal/machine/...", "internal/auth/podsocket", "internal/base/wake", "kinds", "kinds/config", "kinds/pod", "kinds/secret",
			"kinds/volume", "lifecycle", "netstack/...", "oci", "oci/datadir", "oci/imagestore", "peer", "peer/engine", "peer/registry",
			"peer/replica", "peer/turn", "peer/voters", "peer/wire", "server", "store", "upgrade", "vault", "volumes",
		}},
		{Of: "loop", Own: []string{"api", "api/v1/...", "client", "kinds/custom"}, Libraries: wire},
		{Of: "systemd", Own: []string{"api", "daemon", "netstack/linux"}},
		{Of: "lab", Libraries: system, Own: []string{
			"api", "api/v1/...", "client", "internal/data/shares", "netstack/linux", "netstack/linux/lan", "netstack/site", "oci",
			"oci/datadir", "volumes",
		}},
		{Of: "upgrade", Own: []string{"api", "api/v1/...", "client", "host", "internal/base/fsync", "internal/base/progress", "internal/base/wake", "release"},
			Libraries: append([]string{"aead.dev/minisign"}, wire...)},
		{Of: "backup", Own: []string{"crdt", "identity", "internal/base/fsync", "peer", "peer/replica", "store", "vault"}, Libraries: []string{"filippo.io/age", "golang.org/x/crypto/ssh"}},
		{Of: "release/...", Own: []string{"release", "internal/base/lazy"}, Libraries: []string{"aead.dev/minisign"}},
		{Of: "internal/base/fsync"},
		{Of: "internal/base/heap", Own: []string{"internal/base/wake"}},
		{Of: "oci/internal/keeper", Own: []string{"internal/base/heap", "internal/base/wake"}, Libraries: system},
		{Of: "internal/machine/standby", Own: []string{"host", "internal/base/wake", "netstack/dns", "netstack/linux", "netstack/service"}, Libraries: system},
		{Of: "internal/base/keyed"},
		{Of: "internal/base/lobby"},
		{Of: "internal/base/progress", Own: []string{"api", "internal/base/printable", "internal/base/wake"}},
		{Of: "internal/base/retryafter", Own: []string{"lifecycle"}},
		{Of: "internal/base/wake"},
		{Of: "cmd/...", Own: []string{everything}, Libraries: []string{everything}},
		// Project tools, examples for users, and tests of the whole program.
		{Of: "internal/...", Own: []string{everything}, Libraries: []string{everything}},
		{Of: "examples/loops/...", Own: []string{"api", "loop"}},
		{Of: "examples/..."},
		{Of: "e2e", Own: []string{everything}, Libraries: []string{everything}},
	}
}

// remoteRules returns the rules of the packages that work over SSH.
func remoteRules() []Rule {
	return []Rule{
		{Of: "remote", Libraries: []string{"google.golang.org/protobuf"}, Own: []string{
			"api", "api/v1", "client", "internal/diagnose/finding", "internal/base/fsync", "internal/auth/login", "internal/base/progress", "internal/base/wake",
		}},
		{Of: "remote/sshtest", Libraries: []string{"golang.org/x/crypto/ssh"}},
	}
}

// machineRules returns the rules of the tasks that a daemon runs for its machine.
func machineRules() []Rule {
	return []Rule{
		{
			Of:        "internal/diagnose/observe",
			Own:       []string{"api", "api/v1", "internal/diagnose/finding", "internal/logs", "internal/base/printable", "internal/base/wake", "kinds"},
			Libraries: append([]string{"golang.org/x/sync/errgroup"}, wire...),
		},
		{Of: "internal/machine/...", Libraries: system, Own: []string{
			"api", "api/v1", "internal/diagnose/finding", "internal/machine/...", "internal/spec/routing", "kinds/...", "netstack/...", "internal/base/lazy",
			"internal/telemetry/traffic",
		}},
		{Of: "internal/data/shares", Own: []string{"host", "internal/base/wake", "netstack/linux"}, Libraries: system},
		{Of: "daemon/internal/gate", Own: []string{"internal/base/wake", "netstack", "netstack/linux", "netstack/relay"}, Libraries: kernel},
		{Of: "daemon/internal/sleep", Libraries: system, Own: []string{
			"api", "api/v1", "internal/diagnose/finding", "daemon/internal/gate", "internal/diagnose/observe", "internal/base/wake", "kinds/pod",
			"lifecycle", "peer", "peer/engine",
		}},
		{Of: "internal/telemetry/metrics", Libraries: []string{"github.com/prometheus"}, Own: []string{
			"api", "api/v1", "internal/diagnose/explain", "internal/diagnose/finding", "internal/telemetry/usage", "internal/telemetry/traffic", "internal/base/wake", "kinds/...",
			"internal/spec/routing", "lifecycle", "netstack", "netstack/service", "netstack/site", "peer",
		}},
		{Of: "netstack/wireguard/internal/udpstream", Own: []string{"internal/base/wake"}, Libraries: system},
		{Of: "internal/telemetry/history", Own: []string{"api", "internal/telemetry/traffic"}},
		{Of: "internal/telemetry/usage", Libraries: system, Own: []string{
			"api", "host", "internal/telemetry/history", "internal/telemetry/traffic", "internal/base/wake", "kinds", "kinds/pod", "kinds/volume", "lifecycle",
			"netstack", "oci", "peer",
		}},
		{Of: "daemon/internal/images", Own: []string{"daemon/internal/pressure", "internal/base/wake", "oci/imagestore"}},
		{Of: "internal/logs", Own: []string{"api", "api/v1", "internal/base/printable", "internal/base/wake", "kinds"}},
		{
			Of: "internal/logs/podlogs", Libraries: system,
			Own: []string{"api/v1", "host", "internal/base/fsync", "internal/logs", "internal/base/wake", "oci"},
		},
		{Of: "internal/logs/podlogs/logtest", Own: []string{"host", "internal/logs", "internal/logs/podlogs"}},
		{Of: "internal/logs/shipping",
			Libraries: []string{"google.golang.org/protobuf/encoding/protowire", "golang.org/x/net/http/httpguts", "golang.org/x/sys/unix"},
			Own: []string{
				"api/v1", "internal/diagnose/finding", "internal/base/fsync", "internal/logs", "internal/logs/podlogs", "internal/base/printable",
				"internal/base/retryafter", "internal/base/wake", "oci",
			}},
		{Of: "internal/diagnose/mask", Own: []string{"api", "crdt", "kinds/pod", "kinds/secret", "peer", "peer/engine"}},
		{Of: "daemon/internal/pressure", Libraries: system, Own: []string{
			"api", "host", "internal/base/wake", "oci", "oci/imagestore", "peer", "peer/engine",
		}},
		{Of: "daemon/internal/probes", Libraries: probes, Own: []string{
			"api", "host", "internal/diagnose/finding", "internal/diagnose/mask", "internal/base/wake", "kinds/pod", "lifecycle", "oci", "peer", "peer/engine",
		}},
	}
}

// alertRules covers the sender of alerts.
func alertRules() []Rule {
	return []Rule{
		{Of: "internal/diagnose/alerting", Own: []string{
			"api", "internal/diagnose/alerting/...", "internal/diagnose/explain", "internal/diagnose/finding", "kinds/alert", "lifecycle", "peer",
		}},
		{Of: "internal/diagnose/alerting/decide", Own: []string{"api", "internal/diagnose/finding"}},
		{Of: "internal/diagnose/alerting/notify", Own: []string{
			"internal/diagnose/finding", "internal/base/lazy", "internal/base/printable", "internal/base/retryafter", "kinds/alert",
		}},
	}
}

// siteRules covers the process that serves sites, and what feeds it.
func siteRules() []Rule {
	return []Rule{
		{Of: "netstack/site/internal/forward", Libraries: []string{"golang.org/x/net/http/httpguts", "golang.org/x/sys/unix"}},
		{Of: "internal/spec/routing", Own: []string{"internal/base/lazy"}},
		{
			Of: "netstack/site/internal/filter", Own: []string{"netstack/site/internal/forward", "internal/base/keyed", "internal/base/lobby", "internal/spec/routing"},
			Libraries: []string{"github.com/GehirnInc/crypt", "github.com/klauspost/compress/gzip", "golang.org/x/crypto/bcrypt"},
		},
		{Of: "internal/telemetry/traffic", Own: []string{"api"}},
		{
			Of: "netstack/site",
			Own: []string{
				"api", "netstack/site/internal/filter", "netstack/site/internal/forward", "internal/base/lobby", "internal/spec/routing", "internal/telemetry/traffic", "internal/base/wake",
				"netstack", "netstack/clat", "internal/base/lazy",
			},
			Libraries: []string{"golang.org/x/sync/errgroup"},
		},
		{Of: "daemon/follower", Libraries: system, Own: []string{
			"api", "crdt", "host", "kinds/...", "lifecycle", "netstack/...", "peer", "peer/registry", "peer/turn",
			"internal/spec/routing", "internal/telemetry/traffic", "internal/base/wake",
		}},
	}
}

// fileRules returns the rules of the packages that read and print the files of users.
func fileRules() []Rule {
	return []Rule{
		{
			Of: "client/...", Own: []string{"api", "api/v1/...", "client", "internal/spec/textfile", "kinds", "internal/base/lazy"},
			Libraries: append([]string{"go.yaml.in/yaml/v4"}, wire...),
		},
		{
			Of: "compose",
			Own: []string{
				"api", "api/v1", "client", "host", "internal/spec/envfile", "internal/spec/routing", "internal/spec/textfile", "kinds/...", "sched",
				"internal/base/lazy", "compose/internal/proxy",
			},
			Libraries: []string{"github.com/compose-spec/compose-go/v2", "go.yaml.in/yaml/v4"},
		},
		{
			Of: "compose/internal/proxy", Own: []string{"internal/base/lazy", "internal/spec/textfile"},
			Libraries: []string{"github.com/BurntSushi/toml", "github.com/compose-spec/compose-go/v2", "go.yaml.in/yaml/v4"},
		},
		{Of: "internal/spec/textfile"},
		{Of: "client/secrets", Own: []string{"api", "api/v1", "client", "internal/spec/envfile", "kinds/secret"}},
	}
}
