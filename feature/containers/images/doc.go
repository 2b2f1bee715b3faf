// Package images looks after a machine's images in the background. [Collector] removes those that nothing needs,
// [Replicator] copies those that only this machine has, and [Standby] fetches those of the pods that it would take in a failover.
//
// The part in pressure*.go keeps a machine's disks from filling up. [Monitor] reports a full disk or a container runtime that doesn't
// answer, and restarts the container that fills a disk. [Limiter] enforces resources.disk.
package images
