// Package drbd runs DRBD 8.4 on the image of a volume, with drbdsetup and without configuration files.
//
// A directory holds the files image and metadata, and each gets a loop device. The kernel keeps the devices while the peer restarts.
// A file in /run remembers the number and the addresses of each.
//
// Start with [Device].
package drbd
