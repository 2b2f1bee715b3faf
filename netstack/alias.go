package netstack

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
)

// Aliases holds the IPv4 addresses that stand for services inside a pod. They never leave the pod, whose relay connects
// to the service over IPv6.
var Aliases = netip.MustParsePrefix("240.0.0.0/5")

// Alias returns the alias of a service or deployment. It never changes, since some clients resolve a name only once.
func Alias(namespace, name string) netip.Addr {
	sum := sha256.Sum256([]byte(namespace + "/" + name))
	return netip.AddrFrom4([4]byte{240 | sum[0]&7, sum[1], sum[2], sum[3]})
}

// AliasName returns the name of the IPv6 addresses behind an alias.
func AliasName(a netip.Addr) string { return fmt.Sprintf("%s.alias.%s.", a, Domain) }
