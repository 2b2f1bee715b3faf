// Package engine runs the lifecycles of objects: it decides which step runs next, starts the actions that
// this machine has to run, and records their results.
//
// [Engine] takes events, and passes the objects that are due to its parts. Each part has one job. It holds the
// parts that it needs as named fields, and needs only parts that are below it in this list:
//
//	reconciler  evaluates one object, acts on the outcome, and arranges the next evaluation
//	runner      runs steps, and holds the reservations that they make
//	supervisor  writes the children that steps ask for
//	recorder    writes the results of steps to the log
//	barrier     holds steps back after a start
//	evaluator   computes verdicts, also from the local state of this machine
//	loader      learns of the objects at a start, from the notes of a checkpoint
//	propagator  follows changes, and marks the objects that they concern
//	router      keeps the machines' routes up to date
//	membership  knows which machines are alive, and selects executors
//	table       holds the objects, with indexes of them
//	catalog     holds their kinds
//	agenda      holds the times and events of the next evaluations
//
// Start with [Engine.Settle]. [Queries] has the questions that others ask about objects.
package engine
