// Package admit prepares people's edits for the log. [Prepare] completes them and seals their secrets, in one step that the API
// and the simulation both take. [Warnings] asks the kinds what in them may surprise; see [lifecycle.Admission].
//
// [RevisionAt] and [RevisionRunOf] find the revisions that a time or a name in a request denotes.
package admit
