// Package drbd runs DRBD 8.4 on the image of a volume, with drbdsetup and without configuration files.
//
// A directory holds the files image and metadata, and each gets a loop device. The kernel keeps the devices while the peer restarts.
// A file in /run remembers the number and the addresses of each.
//
// Start with [Device].
//
// [PortTable] guards the TCP ports of synchronous volumes with an nftables table.
//
// DRBD encrypts nothing, so its packets may use only the tunnel. Only the kernel of a partner may connect: a manager with which this
// machine shares a volume. The table exists only once a device has had a partner, and stays while the peer restarts.
package drbd
