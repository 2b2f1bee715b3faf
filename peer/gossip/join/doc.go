// Package join admits a new machine to a cluster over the network.
//
// The newcomer calls [Join] with a token, and a member serves it as its [Sponsor]. The sponsor speaks
// first, over TLS: it proves that it belongs to the token's cluster. Then the newcomer proves that it
// holds the token, and gets the authorisation log, which admits it, and the addresses of some members.
// Package identity defines and checks the messages.
//
// Package gossip accepts the sponsor's connections and limits those of strangers.
package join
