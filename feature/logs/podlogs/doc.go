// Package podlogs lists and reads the logs on one machine, and keeps those of pods that have ended for a day.
//
// A stay is the time that a pod spends on a machine until it is stopped, moves or is deleted. Its logs are one directory, which is
// renamed into the archive when the stay ends. The pod's ID and the directory's inode identify the stay before and after.
//
// The files have the raw output. Reading masks the pod's credentials, which the directory keeps encrypted for as long (masks.go).
//
// The part in clusterlogs*.go gets the output of pods from the machines that have it, and confines the lines that members send.
// [Single] reads one container, and [Merged] the selected pods of all machines.
package podlogs
