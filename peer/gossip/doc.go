// Package gossip connects a peer to the other peers over real sockets.
//
// Two tasks share the work, each on its own port:
//
//   - [Membership] (memberlist, UDP port 7946) tracks which machines are alive and how to
//     reach them. It carries no data. Its probes also measure round trips (roundtrip.go, distance.go).
//   - [Transport] (TCP port 7947) keeps mutual-TLS connections to other members. It carries
//     frames, which are opaque to this package, serves the API to members, carries
//     membership's state exchanges, and passes newcomers to package join.
//
// One key for the whole cluster encrypts membership's packets. Anyone with that key can
// forge them, so they are only hints: machines that the authorisation log doesn't admit are
// ignored, and a member is silent only if it can't be reached over mutual TLS. The limits
// for peers that are not authenticated yet are in guest.go.
//
// A machine is identified by its key. Its address may change at any time, even while the
// machine is alive. memberlist ties a machine to one address, so it gets a stand-in that
// never changes, and the real address travels as metadata.
//
// A machine behind a NAT can't be dialed. It is asked to call back, or a third machine carries
// the connection; see [Paths] and dial.go.
//
// Delivery is not guaranteed: a full queue drops frames, and a broken connection loses the
// frames in flight. Replication repairs losses by anti-entropy, so this package doesn't
// retry. Frames arrive in order within one connection, and only from machines that the
// authorisation log admits.
//
// Start reading at [Membership.Run] and [Transport.Run].
package gossip
