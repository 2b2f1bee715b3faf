// Package job defines the kind Job: pods that run to their end, once or on a schedule.
//
// A run consists of one pod for each completion and attempt. The pod's name says which, so two executors create the
// same pods. Before a machine starts one, it gets the pod's ticket from the voters, who give it out only once.
//
// Start with [Kind].
package job
