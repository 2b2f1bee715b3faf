// Package placed connects the pods and volumes on this machine with the core. It looks them up, reports the exits of containers,
// and removes the leftovers of an earlier run.
//
// [KnownVolume] gives the store of volumes the logged state of a name, by which it decides which data may go. [SecretReader] reads the
// values of secrets and configs for this machine's pods, registries and certificates.
package placed
