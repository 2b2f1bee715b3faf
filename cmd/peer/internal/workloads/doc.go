// Package workloads has the commands that steer pods, deployments and jobs: run, restart, switch, roll, scale, wait and job.
package workloads
