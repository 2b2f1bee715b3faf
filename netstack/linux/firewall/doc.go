// Package firewall finds out whether the machine's firewall drops packets that pods or the peer need.
//
// [Check] reads the nftables tables of other programs, which include those of iptables, and the tables of
// iptables-legacy. It follows a few typical packets through their rules. It changes nothing: it names the rule that
// drops a packet, and the lasting commands that let the packet through, for the program that manages the table.
//
// [CheckPublished] does the same for the visitors of host ports.
//
// Start reading at firewall.go. needs.go lists the packets, match.go tests one rule against one
// packet, legacy.go reads the rules of iptables-legacy, and remedy.go writes the commands.
package firewall
