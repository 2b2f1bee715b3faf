// Package soak puts real peers under stress for many rounds, and fails if they lose anything. The command in the
// folder storm overlaps operations and faults of all kinds. The tests here each repeat one thing.
//
//   - TestKilledWriters kills a peer of a lab with SIGKILL while people write to it. After the restart, all acknowledged
//     writes are there.
//
//   - TestShortLeasesUnderStress writes to PostgreSQL on a volume with a grace of 1s, for the duration in STRESS. A saturated processor,
//     5 % loss and stalls of 3 s, of each peer and of each machine's network, cause no failover and no restart.
//     It needs the build tag stress, since it would starve other tests.
//
//   - TestEntriesThatAreRefused sends entries that are forged, replayed, from another cluster or from a removed
//     machine. State and log don't change.
//
//   - TestJoinsThatAreRefused joins with tokens that are forged, used, expired or from another cluster, with a
//     request of another connection, and with the key of a removed machine.
//
// The last two need no lab. Their peers are loops with their own stores and streams on loopback. Package e2e,
// join_test.go, tests the messages of refused joins.
//
// By default, each test takes a few rounds. `make soak` runs ROUNDS of them, and as many of the store's own
// tests, which kill, cut and corrupt a store without a peer. Tests that use the lab need root.
package soak
