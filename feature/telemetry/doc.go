// Package telemetry combines what machines have measured: the requests of sites and pods, processor use, and access logs. A manager asks
// the machines when it needs figures, and nothing of them enters the log. Start reading at [Result].
//
// Hearsay is a report from a machine of the rank member about a pod on another machine. It may be a lie.
package telemetry
