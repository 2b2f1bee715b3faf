// Package digests lets a revision keep the images that it ran, although their tags move.
//
// A workload records in its status which digest each revision ran ([History]). A deployment or a job passes a known
// digest to a pod as a suffix of the container's refresh ([Lock]).
package digests
