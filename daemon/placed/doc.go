// Package placed connects the pods and volumes on this machine with the core. It looks them up, reports the exits of containers,
// and removes the leftovers of an earlier run.
package placed
