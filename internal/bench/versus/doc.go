// Package versus measures what Starling costs, with real containers: on one machine beside Docker Swarm and Nomad
// (peers.go), in labs of up to 40 machines (machines.go), and over an hour (steady.go). It needs root, and a computer on
// which nothing else runs.
package versus
