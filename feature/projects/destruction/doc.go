// Package destruction has the one rule for destruction: data goes only once a person has seen a list of it and has agreed, it can be had
// back for a day, and only an admin can shorten that day. It does no I/O.
//
// The server passes each change set through [Request.Limit], [Request.FollowFiles] and [Request.Losses], and each request to discard
// data through [Consent.MayDiscard]. Packages vault and volumes keep the data for its day.
package destruction
