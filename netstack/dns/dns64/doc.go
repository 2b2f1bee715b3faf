// Package dns64 synthesizes IPv6 addresses for names that have only IPv4 addresses (RFC 6147). They
// lead to the IPv4 hosts through a NAT64. The package opens no sockets and keeps no state. It gets
// the client's query and a function that asks upstream, and decides what to ask and what to answer.
//
//	local    ipv4only.arpa, from which hosts learn the prefix (RFC 7050, RFC 8880), and
//	         the reverse names of addresses under the prefix
//	AAAA     asked upstream; if the answer has no usable address, A is asked, and
//	         each IPv4 address is embedded in the prefix
//	others   forwarded unchanged
//
// Synthesized answers are never marked as authenticated: AD is cleared, and signatures that no
// longer match are removed. A client that validates itself (DO and CD set) gets the original
// answers.
//
// The package synthesizes nothing after a SERVFAIL. A validating resolver returns SERVFAIL for a
// bogus answer, and other failures look the same. This is stricter than RFC 6147, section 5.1.2,
// which treats failures as empty answers. The package does so for the other error codes.
package dns64
