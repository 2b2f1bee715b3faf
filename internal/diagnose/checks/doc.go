// Package checks observes a machine's pods and sites: whether programs listen on their ports, meet their
// limits or keep writing errors, and whether visitors would accept the certificates.
//
// Package observe runs the checks and spreads their findings.
package checks
