// Package mask removes credentials from the output of containers: from their logs, and from the quotes in a status or a finding.
//
// [Source] finds the credentials that a pod may have got. A [Mask] replaces them, also encoded, and their longer pieces, since buffers
// and programs cut values anywhere. Nothing erases a quote from the replicated log, so a caller without a mask must withhold it.
package mask
