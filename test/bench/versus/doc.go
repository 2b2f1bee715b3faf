// Package versus measures what Starling costs, with real containers: on one machine beside Kubernetes, Docker Swarm and Nomad
// (peers.go), in labs of up to 40 machines (machines.go), over an hour (steady.go), and as a reverse proxy beside
// four others (sites.go). It needs root, and a computer on which nothing else runs.
package versus
