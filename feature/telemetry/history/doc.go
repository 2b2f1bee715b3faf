// Package history keeps what one machine has measured, in files beside the log: an hour in fine steps, and a week in coarse ones.
// Start reading at [Store].
//
// A track is the history of one part of one object, and a tier holds all tracks at one length of step. A point holds totals, such as
// core-seconds, so two points of the same step are merged by adding them.
//
// The files are never synced, and may be removed. They have room for about 240 busy deployments. Beyond that, the tracks of pods get
// gaps first, and then those of the workloads that are last by name.
package history
