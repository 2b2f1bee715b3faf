// Package sources declares where a subject gets the data for an answer of the API: [Read] gives it this machine's core, and
// [Clients] the other machines. The server provides both.
//
// settings.go watches the configs and secrets that configure parts of the peer.
package sources
