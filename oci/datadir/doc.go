// Package datadir keeps the values of configs and secrets in memory, for the containers that use them.
//
// Containers mount files from here (datadir.go). Their environment variables bypass containerd's
// database (env.go).
package datadir
