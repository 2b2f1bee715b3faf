// Package workloads has the commands that steer pods, deployments, jobs and projects, such as run, restart, stop, roll, scale and
// maintenance.
package workloads
