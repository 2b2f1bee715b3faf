package checks

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/dns"
)

func TestRemedyForAClientWithoutIPv6(t *testing.T) {
	const sentence = "warning: pod/web-0: it keeps asking only for the IPv4 address of db, which exists but has only IPv6. "
	web := api.Key{Kind: "Pod", Namespace: "default", Name: "web-0"}

	reads(t, IPv4Lookups([]dns.IPv6Name{{Pod: web, Parent: "deployment/web", Name: "db", Relayable: true}}),
		sentence+"If the program can't use IPv6, set spec.network.ipv4Names to true with `peer edit deployment/web`, "+
			"or give both client and server an IPv4 alias with spec.network.alias.")
	reads(t, IPv4Lookups([]dns.IPv6Name{{Pod: web, Name: "db"}}),
		sentence+"Let the program use IPv6, or set spec.network.alias to true with `peer edit pod/web-0`, and give the server an alias too.")
}
