// Package metrics has the metrics that a peer offers to Prometheus, and the port that serves them. Their names never change. Start
// reading at [Source].
//
// Some metrics describe the machine, and others the cluster. Every peer knows the latter, but only one serves them on its port: the
// reporter.
package metrics
