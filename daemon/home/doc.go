// Package home keeps a peer's data directory: the store, the machine's keys, and its record of the cluster. It rebuilds the core from
// there, checks the log for damage, and writes and restores backups of the cluster.
package home
