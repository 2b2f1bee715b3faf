// Package records keeps the A and AAAA records of a host at a DNS provider.
//
// A claim is a TXT record that says that a cluster owns one address record. Both change in one transaction, so neither a crash
// nor a partition loses the owner. A record without a claim is foreign.
//
// Start with [Keep]. The file plan.go decides about the changes, and is pure.
package records
