package checks

import "net/netip"

// quoteRunes bounds a quoted line.
const quoteRunes = 240

// Subnet is an address of one of the machine's links, with the length of its prefix.
type Subnet struct {
	Address netip.Prefix
	Link    string
	Uplink  bool
}
