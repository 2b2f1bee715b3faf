// Package logbench measures the replicated log: durable writes and local reads compared with etcd, the stored
// size of a change, memory and restart time with many objects (each in its own process), and how fast peers
// merge their logs over real sockets. Start reading at run.go.
package logbench
