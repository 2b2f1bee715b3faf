// Package restic runs the program restic, version 0.14 or later.
//
// Credentials reach it through its environment and through files in memory, never through arguments or a disk.
package restic
