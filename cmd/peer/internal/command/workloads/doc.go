// Package workloads implements the commands that run a job and that spread pods.
package workloads
