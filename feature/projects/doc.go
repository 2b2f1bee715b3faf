// Package projects treats the change sets of a namespace as its revisions.
//
// [Revisions] lists them, [Outcomes] says how they have ended, and [Restore] returns to one. A deploy or an update is on trial until
// its workloads have run for a minute. [Revision.Judge] gives the verdict, and [Revision.Fail] finds the way back. The [Follower] does
// both on one voter, so that a trial ends even if its command was killed.
//
// The facts that a change set lacks, such as its outcome, are notes in the audit trail.
package projects
