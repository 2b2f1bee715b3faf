// Package job defines the kind Job: pods that run to their end, once or on a schedule.
//
// A run consists of one pod for each completion and attempt. The pod's ticket says which, and is part of its name, so two executors
// create the same pods. Before a machine starts one, it gets the ticket from the voters, who give it out only once.
// If a partition has left two pods of one name, the engine keeps the one with the ticket.
//
// Start with decide, in decide.go, which lists the stages of a decision. state.go has its inputs and outputs, and kind.go connects
// it with the engine. job.go is the table of fields, and explain.go begins the findings.
package job
