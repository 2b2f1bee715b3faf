// Package client calls a peer through its Unix socket. It selects the socket ([Selection]), connects ([New]),
// and converts errors to messages for people ([AsError]). Package client/text prints the answers.
//
// A client shows the cluster as its peer sees it, and changes the cluster through that peer. It holds no state
// and doesn't retry.
package client
