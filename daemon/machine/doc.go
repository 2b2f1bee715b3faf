// Package machine reports the properties of this machine to its inventory step, and runs that step again when one changes.
//
// shutdown.go takes a machine out of service before it goes down: it stops the pods in order, and sends the last copies of volumes.
//
// withdrawal.go takes a machine out of the cluster while it can't write to its disk, and brings it back afterwards.
package machine
