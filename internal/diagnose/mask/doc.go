// Package mask removes the values of secrets from the output of containers. A pod's status quotes such output, and
// nothing erases it from the replicated log.
//
// [Source] finds the values that a pod may have got. A [Mask] replaces them, and also their pieces, since buffers
// and programs cut values anywhere. Without a mask, the caller must withhold the output.
package mask
