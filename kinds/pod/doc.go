// Package pod defines the kind Pod: containers that share one machine, one network namespace and
// one IPv6 address.
//
// [Kind], in loops.go, lists the loops. Each loop has its own file, with its step, a struct of the step's reads and one of its outputs.
// derived.go lists the reads that come from other objects, and derive.go computes them. pod.go, fields.go and rules.go define and
// check the spec.
//
// A pod is placed in two steps. The scheduler chooses a machine from its view of the cluster (scheduler.go, need.go). That machine
// then admits the pod by its own reservations, or refuses it, and the scheduler chooses again (admission.go).
//
// The pod's machine probes its containers. It counts the answers ([Pulse]) and never writes them to the
// log; only a changed verdict runs the step ready again, whose result is replicated. Ten probes a second on
// each of 1,000 pods would otherwise be 10,000 entries a second on every peer.
//
// # Terms
//
//   - The standing of a pod's machine says whether the pod can stay there: it is good, drained, barred, silent or removed.
//   - A machine is barred for a pod if the namespace or spec.access rules it out.
//   - A pod is anchored if it can't start anywhere else: it has finished, or has used its ticket, a job's permission to start once.
//   - Pods with one spread key, which [Kin] returns, prefer different machines.
//   - Package maintenance defines the terms of drains, such as turn, tie and parked.
package pod
