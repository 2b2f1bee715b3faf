package netstack

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"

	"starling.dev/starling/internal/claims"
	"starling.dev/starling/internal/lazy"
)

// PodLinkPrefix begins the name of the machine's end of every pod's link. Firewall rules match
// "slp*".
const PodLinkPrefix = claims.PodLinks

// interfaceLinkPrefix begins the name of the machine's end of an additional link of a pod, which is
// a port of a bridge. Its traffic is bridged, not routed, so rules for pod links must not match it.
const interfaceLinkPrefix = claims.InterfaceLinks

// TranslatorLink is the machine's link to its NAT64.
const TranslatorLink = claims.TranslatorLink

// TunnelLink is the machine's WireGuard device.
const TunnelLink = claims.TunnelLink

// PodLink is the name of a pod's end of its link.
const PodLink = "eth0"

// Gateway is the next hop of every pod: the machine's end of its link.
var Gateway = netip.MustParseAddr("fe80::1")

// namePrefix begins every name of ours that users may see.
const namePrefix = "starling"

// Domain is the top-level domain of all names of the cluster; see package dns.
const Domain = "cluster"

// Resolv returns the resolv.conf of a pod in the namespace. A name without dots resolves to a
// service or a pod of the same namespace. The options repeat a query soon, and long enough for a peer
// to restart.
func Resolv(server netip.Addr, namespace string) string {
	return fmt.Sprintf("nameserver %s\nsearch %s.svc.%s %s.pod.%s svc.%s %s\n%s",
		server, namespace, Domain, namespace, Domain, Domain, Domain, resolvOptions)
}

const resolvOptions = "options timeout:3 attempts:5\n"

// ResolvWithoutSearch returns the resolv.conf of a pod with an alias. The name server completes its short names, as Docker's does.
// Some tools, such as the nslookup of BusyBox, fail unless a name exists in every search domain.
func ResolvWithoutSearch(server netip.Addr) string {
	return fmt.Sprintf("nameserver %s\n%s", server, resolvOptions)
}

var partPattern = lazy.Regexp(`^[A-Za-z0-9_-]{1,96}$`)

// CheckName returns an error if a scope or a pod's ID can't be part of a name.
func CheckName(what, s string) error {
	if !partPattern().MatchString(s) {
		return fmt.Errorf("%s %q: use 1 to 96 letters, digits, '-' and '_'", what, s)
	}
	return nil
}

// SpaceName returns the name of a pod's network namespace. The scope separates peers that share a
// mount namespace, as those of a lab do. The name contains the whole pod ID, so that leftovers of
// an earlier run can be identified by name alone. The machine's end of the pod's link has the same
// string as its alias.
func SpaceName(scope, podID string) string {
	return strings.Join([]string{namePrefix, scope, podID}, ".")
}

// PodOfName is the inverse of SpaceName. ok is false if the name is not of this scope.
func PodOfName(scope, name string) (podID string, ok bool) {
	id, ok := strings.CutPrefix(name, namePrefix+"."+scope+".")
	return id, ok && partPattern().MatchString(id)
}

// HostLink returns the name of the machine's end of a pod's link: the prefix and 48 bits of a hash.
// That makes 15 bytes, the kernel's limit.
func HostLink(scope, podID string) string {
	sum := sha256.Sum256([]byte(SpaceName(scope, podID)))
	return PodLinkPrefix + hex.EncodeToString(sum[:6])
}

// IsHostLink reports whether a link's name has the form that HostLink returns.
func IsHostLink(name string) bool {
	rest, ok := strings.CutPrefix(name, PodLinkPrefix)
	return ok && len(rest) == 12
}

// IsOurLink reports whether only this package gives links such a name. Such a link leads to a pod
// or to one of our own devices.
func IsOurLink(name string) bool {
	rest, further := strings.CutPrefix(name, interfaceLinkPrefix)
	return IsHostLink(name) || (further && len(rest) == 12) || name == TranslatorLink || name == TunnelLink
}

// linkMACs returns the link-layer addresses of the two ends of a pod's link, the machine's and the
// pod's. They derive from the namespace's name, so that neighbours' caches stay valid when the link
// is recreated.
func linkMACs(scope, podID string) (host, pod MAC) {
	sum := sha256.Sum256([]byte(SpaceName(scope, podID)))
	copy(host[:], sum[6:])
	copy(pod[:], sum[12:])
	for _, m := range []*MAC{&host, &pod} {
		m[0] = m[0]&^1 | 2 // unicast, locally administered
	}
	return host, pod
}

// PickIPv4 chooses a pod's IPv4 address in the machine's range. It starts at a hash of the pod's ID
// and returns the first address that is not used, so that a pod usually gets the same address
// again. It never returns the first and last 256 addresses of the range. It returns the zero Addr
// if the range is full.
func PickIPv4(pool netip.Prefix, podID string, used func(netip.Addr) bool) netip.Addr {
	base := pool.Masked().Addr().As4()
	first := binary.BigEndian.Uint32(base[:]) + 256
	n := int64(1)<<(32-pool.Bits()) - 512
	if n <= 0 {
		return netip.Addr{}
	}
	sum := sha256.Sum256([]byte(podID))
	start := int64(binary.BigEndian.Uint32(sum[:4])) % n
	for i := range n {
		var a [4]byte
		binary.BigEndian.PutUint32(a[:], first+uint32((start+i)%n))
		if addr := netip.AddrFrom4(a); !used(addr) {
			return addr
		}
	}
	return netip.Addr{}
}
