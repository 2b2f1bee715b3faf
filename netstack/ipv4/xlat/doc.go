// Package xlat translates packets between IPv4 and IPv6 without state. It implements the IP/ICMP
// translation algorithm of RFC 7915 with the address formats of RFC 6052 and the explicit address
// mappings of RFC 7757. It does not support hairpinning: a packet for the IPv4 address of a mapped
// node is translated to IPv4, and leaves the translator.
//
// A Translator is an immutable value made from a Config. It does no I/O and keeps no state, so any
// number of goroutines can share one. Each goroutine passes an Out, which owns the buffers for
// emitted packets and the counter for IPv4 identifications. One input packet yields zero or more
// output packets, and a Result:
//
//	Translated   packets of the other family, to be sent on (several: fragments)
//	Answered     one ICMP error of the same family, to go back to the sender
//	Incomplete   a fragment of an ICMP message; reassemble it and try again
//	Dropped      nothing
//
// Incomplete exists because the ICMPv6 checksum covers the length of the whole message, which a
// fragment does not contain. RFC 7915 drops such packets. A driver that can reassemble them does
// better.
//
// Checksums of TCP, UDP and echo messages are updated by the difference between the old and the new
// pseudo-header (RFC 1624). So a packet that was damaged before its translation still has a wrong
// checksum after it. ICMP errors are rebuilt, so their checksums are verified and computed again.
//
// Start reading at translator.go, then to6.go and to4.go (the two directions), icmp.go (errors with
// the packet inside), answer.go (our own errors), prefix.go and table.go (addresses).
package xlat
