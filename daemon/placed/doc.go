// Package placed connects the pods and volumes on this machine with the core. It looks them up, reports the exits of containers,
// and removes the leftovers of an earlier run.
//
// known.go gives a machine's store of volumes the logged state of a name. The store decides by that which data may go.
//
// The part in secrets*.go reads the values of secrets and configs for this machine's pods, registries and certificates.
package placed
