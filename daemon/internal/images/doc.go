// Package images looks after a machine's images in the background. [Collector] removes those that nothing needs, and
// [Replicator] copies those that only this machine has.
package images
