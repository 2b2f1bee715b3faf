// Package remote reaches machines over SSH. It runs the system's ssh, so a person's agent and configuration apply.
//
// ssh.go runs commands on a host and connects to its peer, contexts.go keeps the names of clusters, and add.go
// installs the program on new machines.
package remote
