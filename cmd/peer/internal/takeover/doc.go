// Package takeover moves a running Compose project from this machine's Docker into the cluster.
//
// A config in the project's namespace records the stage, before anything that the stage allows:
//
//	copying    Docker serves. The volumes get its data, and may be overwritten.
//	shakedown  Docker's containers are stopped. The workloads run with closed ports, and without sites.
//	done       The ports are open. Nothing falls back, and nothing is copied again.
//
// A shakedown that fails or is interrupted falls back: its workloads end, Docker's containers start, and the stage is copying again.
//
// Start with takeover_linux.go, and then run_linux.go.
package takeover
