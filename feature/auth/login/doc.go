// Package login connects people to a cluster over the network. It has both ends of the protocol [identity.ALPNUser].
//
// The client shows an Ed25519 key in the TLS handshake. It is either a token's own key, or a fresh one for which an SSH key has
// signed a grant. Two messages follow, and then the API in HTTP:
//
//	client -> machine  hello    the grant, if there is one
//	machine -> client  welcome  a refusal, or the authorisation log, which proves that the machine is a manager of the cluster
//
// A member only passes the TCP stream on to a manager.
//
// A login leaves no trace in the log. Each machine checks the credential again at each call, by its own clock.
//
// Read credential.go and grant.go first, then door.go for the machine and dial.go for the client.
package login
