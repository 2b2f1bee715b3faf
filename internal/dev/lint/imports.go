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
	system   = []string{"golang.org/x/sys/unix", "golang.org/x/sync/errgroup", "github.com/prometheus/procfs"}
	probes   = []string{"google.golang.org/grpc"} // probes use the protocol of the container
	wire     = []string{"connectrpc.com/connect", "google.golang.org/protobuf"}
	kernel   = append([]string{"github.com/google/nftables", "github.com/vishvananda/netlink", "github.com/vishvananda/netns", "github.com/mdlayher/ndp", "github.com/mdlayher/netlink", "github.com/cilium/ebpf", "golang.zx2c4.com/wireguard", "golang.org/x/net"}, system...)
	registry = []string{"github.com/google/go-containerregistry"}
	runtimes = append([]string{
		"github.com/containerd", "github.com/moby/sys/signal", "github.com/moby/sys/user", "github.com/opencontainers",
		"github.com/distribution/reference", "github.com/sirupsen/logrus",
	}, system...)
)

// Rules returns the import rules of all packages. Imports that they don't list are forbidden, except those of
// internal/base by a package that need not be deterministic. docs/adr/0002-packages.md explains them.
func Rules() []Rule {
	return slices.Concat(
		userRules(), decisionRules(), coreRules(),
		containerRules(), networkRules(), diskRules(),
		daemonRules(), daemonPartRules(), serverRules(), programRules(), toolRules(),
		diagnoseRules(), telemetryRules(), logRules(), authRules(), dataRules(), helperRules(),
	)
}
