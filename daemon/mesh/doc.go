// Package mesh connects this machine with the other members. It owns the transport and the membership of package gossip, tells the core
// about connections, and answers where the other machines are and how to reach them.
//
// The part in admission*.go lets new machines into the cluster: it redeems their tokens, passes them on to their sponsors, and calls
// them.
package mesh
