// Package command holds the [Parts] that all commands share: a connection with the global flags, a resolver of keys, and a
// completer. It also checks flags and arguments.
//
// The part in workloads*.go implements the commands that run a job and that spread pods.
package command
