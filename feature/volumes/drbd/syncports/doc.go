// Package syncports guards the TCP ports of synchronous volumes with an nftables table.
//
// DRBD encrypts nothing, so its packets may use only the tunnel. Only the kernel of a partner may connect: a manager with which this
// machine shares a volume. The table exists only once a device has had a partner, and stays while the peer restarts.
//
// Start with [Table].
package syncports
