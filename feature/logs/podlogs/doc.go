// Package podlogs lists and reads the logs of pods, and keeps those of ended pods for a day.
//
// A stay is the time that a pod spends on a machine until it is stopped, moves or is deleted. Its logs are one directory, which is
// renamed into the archive when the stay ends. The pod's ID and the directory's inode identify the stay before and after.
//
// The files have the raw output. Reading masks the pod's credentials, which the directory keeps encrypted for as long (masks.go).
//
// [Single] gets the output of one container from the machine that has it, and [Merged] that of selected pods from all machines. Both
// confine the lines that members send.
package podlogs
