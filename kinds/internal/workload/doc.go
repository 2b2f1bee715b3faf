// Package workload has what the decisions of pods, deployments and jobs have in common: some derived fields, and the form of a result.
package workload
