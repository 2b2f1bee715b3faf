// Package datadir keeps the values of configs and secrets in memory, for the containers that use them.
//
// Containers mount files from here (datadir.go). The values in their variables and commands bypass containerd's
// database (env.go).
package datadir
