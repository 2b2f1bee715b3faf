// Package sources declares where a subject gets the data for an answer of the API: [Read] gives it this machine's core, and
// [Clients] the other machines. The server provides both.
//
// It also has the reads that several subjects share. [SettingsWatcher] follows the configs and secrets that configure parts of the
// peer, and [ForkMembership] tells which objects belong to a fork of a project.
package sources
