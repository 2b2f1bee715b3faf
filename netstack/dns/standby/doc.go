// Package standby keeps a machine's name server answering while its peer is away.
//
// The peer is the primary (primary.go). The standby (standby.go) runs in the keeper of logs, which exists whenever a container
// does. It connects to a Unix socket of the peer, and receives the name server's sockets and snapshots of the directory. It reads
// neither until the connection ends or the peer's heartbeat stops. The sockets stay open throughout, so queries wait in the kernel
// while one process takes over from the other. The next peer gets them back from the standby.
//
// A keeper outlives upgrades, so the messages (message.go) and the snapshot (snapshot.go) must stay compatible between releases.
package standby
