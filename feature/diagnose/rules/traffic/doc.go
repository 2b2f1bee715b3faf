// Package traffic judges the sites of one machine: their ports and certificates, and the outcomes of their requests.
//
// The rules over a [Site] find harms; verdict.go decides which failures count. The rules over a [Route] give evidence for `why`.
package traffic
