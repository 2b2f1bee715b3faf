// Package sites is a machine's HTTP server for clients outside the cluster. It forwards requests by
// host and path to the pods of services. Every machine runs it on ports 80 and 443 while there is a
// site.
//
// Package feature/sites/forward passes requests on, WebSockets and other upgrades included. Clients use
// HTTP/1.1 or HTTP/2. Pods get HTTP/1.1, or HTTP/2 if the route says so (for gRPC). The
// server repeats a failed request with another pod only if that can't do anything twice.
//
// The peer runs the server in a separate process: process.go is the peer's end, and serve.go the
// other. listeners.go passes the ports from one process to the next. privileges.go confines the
// process, and limits.go and backlog.go limit the resources that clients can use.
//
// Start reading at types.go, then server.go (the ports), handler.go (from a request to a route),
// pods.go (from a route to a pod, with pick.go and breaker.go) and certificates.go. attempts.go tracks
// the open requests, for machines that stop answering (doubt.go) and for pods that stop (drains.go).
// hold.go makes requests wait while a service is between two pods.
// record.go counts how they end, in the table of outcomes.go.
package sites
