// Package podsocket gives pods access to the API without a token.
//
// Each pod with spec.access has a Unix socket, in a directory that only its containers have mounted. So the socket on which a
// connection arrives tells who calls. [Sockets] keeps them, and is the listener of all their connections.
//
// An account is a pod with a role. A socket belongs to the role with which its containers were created, and never gives more: a
// process that was started under a weak role doesn't inherit a stronger one. It gives less as soon as the cluster's state says so.
package podsocket
