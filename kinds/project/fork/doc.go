// Package fork reads the fields that make a namespace a fork: a fenced copy of another project, which is its source.
//
// The fields are in the lifecycle of the Namespace, so no apply or rollback changes them. The fork's workloads also have a mark, since
// a machine may hear of a pod before it hears of the Namespace. Packages forks and confine write them.
package fork
