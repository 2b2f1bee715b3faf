// Package mesh connects this machine with the other members. It owns the transport and the membership of package gossip, tells the core
// about connections, and answers where the other machines are and how to reach them.
//
// [Redeemer] lets new machines into the cluster, [Newcomers] passes them on to their sponsors, and [Calls] calls those that can't dial
// in.
package mesh
