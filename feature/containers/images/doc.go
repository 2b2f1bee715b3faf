// Package images looks after a machine's images in the background. [Collector] removes those that nothing needs,
// [Replicator] copies those that only this machine has, and [Standby] fetches those of the pods that it would take in a failover.
package images
