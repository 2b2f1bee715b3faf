// Package identity decides who belongs to a cluster and who may do what. It contains keys, the
// genesis record, the authorisation log, tokens, the join exchange, and the TLS configuration that
// checks a peer's key against the log.
//
// A cluster begins with a [Genesis] record, whose hash is the [ClusterID]. A machine is identified
// by its Ed25519 key. The authorisation log ([Log]) is a small graph of signed records (admissions,
// token grants, removals, voter sets, users). Each record names the records that its issuer had seen. The
// log replicates beside the objects and is never mixed with them.
//
// The law of the log: the verdict on a record depends only on the set of records. A record is valid
// if its issuer was entitled in the record's own causal past, and if it lies inside every valid cut
// against its issuer. Neither the order of arrival nor a wall clock matters, because replicas would
// then disagree. See judge.go for the rules and docs/adr/0031 for the reasons.
//
// Read in this order: record.go and bodies.go (the records), log.go (how they are kept), judge.go
// (which are valid), snapshot.go and permits.go (what readers see), token.go, redeem.go and
// exchange.go (how a machine joins), lock.go and users.go (people), ranks.go, tls.go.
//
// The package is pure except for the key files in keys.go: it has no sockets, no clock, no random
// source of its own and no goroutines. Only [Log] is mutable, and only one goroutine may use it.
// Any number of goroutines may read a [Snapshot].
package identity
