package lint

import (
	"slices"
)

func containerRules() []Rule {
	return []Rule{
		{Of: "oci", Libraries: slices.Concat(runtimes, []string{"google.golang.org/protobuf"}), Own: []string{
			"api", "crdt", "host", "identity", "internal/machine/standby", "lifecycle", "netstack/linux", "netstack/relay",
			"oci/declared", "oci/fault", "oci/imagestore", "oci/internal/keeper", "oci/reaper", "oci/seed", "oci/tree", "oci/users",
			"internal/machine/devices", "oci/internal/subpath", "oci/confine", "oci/datadir", "internal/machine/memory", "internal/machine/stall",
		}},
		{Of: "oci/confine", Libraries: runtimes, Own: []string{"host"}},
		{Of: "oci/datadir", Libraries: runtimes, Own: []string{"host"}},
		{Of: "oci/declared", Libraries: runtimes, Own: []string{"host"}},
		{Of: "oci/fault", Libraries: runtimes, Own: []string{"api", "lifecycle"}},
		{Of: "oci/imagestore", Libraries: slices.Concat(runtimes, []string{"golang.org/x/net/http/httpproxy"}), Own: []string{
			"api", "host", "lifecycle", "oci/fault",
		}},
		{Of: "oci/internal/install"},
		{Of: "oci/internal/keeper", Libraries: system, Own: []string{"oci/internal/install"}},
		{Of: "oci/internal/subpath", Libraries: system, Own: []string{"netstack/linux"}},
		{Of: "oci/reaper", Libraries: system, Own: []string{"host", "oci/internal/install"}},
		{Of: "oci/seed", Libraries: system, Own: []string{"host", "oci/tree"}},
		{Of: "oci/testimage", Libraries: registry},
		{Of: "oci/tree", Libraries: system},
		{Of: "oci/users", Libraries: runtimes, Own: []string{"host", "oci/seed", "oci/tree"}},
	}
}

func networkRules() []Rule {
	return []Rule{
		{Of: "netstack", Own: []string{"api", "internal/base/claims", "internal/base/lazy"}},
		{Of: "netstack/...", Libraries: slices.Concat(kernel, []string{"github.com/miekg/dns"}), Own: []string{"api", "host", "netstack/..."}},
		{Of: "netstack/dns64", Libraries: []string{"github.com/miekg/dns"}, Own: []string{"netstack/xlat"}},
		{Of: "netstack/linux/firewall", Libraries: slices.Concat(system, []string{"github.com/google/nftables"}), Own: []string{
			"netstack", "netstack/linux/internal/dump", "netstack/linux/nft",
		}},
		{Of: "netstack/site", Libraries: []string{"github.com/pires/go-proxyproto", "golang.org/x/sync/errgroup"}, Own: []string{
			"api", "internal/spec/routing", "internal/telemetry/traffic", "netstack", "netstack/clat", "netstack/site/internal/filter",
			"netstack/site/internal/forward",
		}},
		{
			Of: "netstack/site/internal/filter",
			Libraries: []string{
				"github.com/GehirnInc/crypt", "github.com/klauspost/compress/gzip", "golang.org/x/crypto/bcrypt",
			},
			Own: []string{"internal/spec/routing", "netstack/site/internal/forward"},
		},
		{
			Of:        "netstack/site/internal/forward",
			Libraries: []string{"golang.org/x/net/http/httpguts", "golang.org/x/sys/unix"},
		},
		{Of: "netstack/wireguard", Libraries: kernel, Own: []string{"netstack", "netstack/linux", "netstack/wireguard/internal/udpstream"}},
		{Of: "netstack/wireguard/internal/udpstream", Libraries: system},
		{Of: "netstack/xlat"},
		{Of: "acme", Libraries: []string{"github.com/mholt/acmez/v3"}, Own: []string{
			"acme/internal/dns01", "acme/internal/records", "api", "host", "internal/machine/stephost", "lifecycle",
		}},
		{Of: "acme/acmetest", Libraries: []string{"github.com/letsencrypt/pebble/v2", "github.com/miekg/dns"}},
		{Of: "acme/internal/dns01", Libraries: []string{"github.com/libdns", "github.com/miekg/dns"}},
		{Of: "acme/internal/records", Libraries: []string{"github.com/miekg/dns"}, Own: []string{"acme/internal/dns01"}},
		{
			Of: "gossip",
			Libraries: slices.Concat(system, []string{
				"github.com/hashicorp/memberlist", "github.com/hashicorp/serf/coordinate", "github.com/hashicorp/go-msgpack/v2/codec",
			}),
			Own: []string{"crdt", "identity"},
		},
		{Of: "gossip/join", Own: []string{"api", "crdt", "gossip", "identity"}},
	}
}

func diskRules() []Rule {
	return []Rule{
		{Of: "volumes", Libraries: slices.Concat(system, wire), Own: []string{
			"api", "api/v1", "crdt", "host", "internal/data/pair/...", "kinds/volume", "lifecycle", "netstack/linux", "volumes/...",
		}},
		{Of: "volumes/mirror", Libraries: slices.Concat(system, []string{"github.com/zeebo/xxh3"})},
		{Of: "volumes/record", Own: []string{"api", "host", "lifecycle"}},
		{Of: "volumes/restic", Libraries: system},
		{Of: "volumes/volumetest", Own: []string{"api", "host", "kinds/volume", "lifecycle", "volumes/record"}},
		{Of: "vault", Own: []string{
			"api", "crdt", "kinds/features", "kinds/pod", "kinds/secret", "kinds/selector", "kinds/site", "kinds/volume", "lifecycle", "peer",
		}},
		{Of: "store", Libraries: slices.Concat(system, []string{"github.com/dgraph-io/badger/v4"}), Own: []string{"api", "crdt"}},
		{Of: "store/storetest", Own: []string{"crdt", "store"}},
	}
}
