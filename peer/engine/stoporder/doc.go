// Package stoporder orders the pods that one operation stops: a stop, a deletion, a drain or a shutdown.
//
// A pod ends after the pods that require it, unless the requirement is part of a cycle. An agent is a pod of a perMachine deployment
// that requires nothing. It ends after the other pods of its machine. No pod waits for an agent, so agents close no cycle.
package stoporder
