// Package soak puts real peers under stress for many rounds, and fails if they lose anything. Two tests each start
// a lab of three machines, whose peers keep their logs in a real store and communicate over real sockets.
//
//   - TestKilledWriters kills a peer with SIGKILL while people write to it. After the restart, all acknowledged
//     writes are there.
//
//   - TestCutAndHealed partitions the machines at random while people write to all of them. Afterwards, all
//     have the same state, with all acknowledged writes in it.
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
