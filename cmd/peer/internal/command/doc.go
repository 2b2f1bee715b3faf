// Package command holds the [Parts] that all commands share: a connection with the global flags, a resolver of keys, and a
// completer. It also checks flags and arguments.
//
// [Workloads] runs a job, restarts pods and spreads them, for the commands that need that.
package command
