//go:build !linux

package gossip

import "net/netip"

// stableSource6 returns an invalid address, since only Linux machines serve sites.
func stableSource6() netip.Addr { return netip.Addr{} }
