// Package level says which spec fields the peers of a cluster know.
//
// A peer ignores a field that its release lacks, and would run the pod without it. So each peer reports its feature level,
// a field names the level that added it ([api.Field.Since]), and nothing writes the field while a machine is behind.
package level
