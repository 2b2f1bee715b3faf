// Package admit prepares people's edits for the log. [Prepare] completes them and seals their secrets, in one step that the API
// and the simulation both take. [Warnings] asks the kinds what in them may surprise; see [lifecycle.Admission].
//
// revisions.go finds the revisions of an object that a name or a time denotes. It does no I/O.
package admit
