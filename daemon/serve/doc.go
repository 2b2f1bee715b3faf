// Package serve serves the API at the peer's sockets, and tells the service manager that the peer is ready and alive.
package serve
