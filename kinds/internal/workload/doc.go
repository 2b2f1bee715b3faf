// Package workload has the shared parts of the decisions of pods, deployments and jobs: some derived fields, and the form of a result.
package workload
