// Package lab runs a cluster on one computer, for tests and demos. Each machine is a real peer with its own
// network namespace on a bridged LAN, its own data directory, and its own containerd namespace. Machines can be
// killed, started, partitioned, and made to lose packets. With a file system of their own, they can also lose
// unsynced data or their whole disk. All of them share the computer's kernel, disk and containerd, so a lab doesn't
// protect against a failure of these. With [Config.Places], the machines are in homes and data centres instead.
//
// The state of a lab is in the kernel and in two directories, not in the process that created it. Each command
// finds the lab there, even after a crash, and [Lab.Down] removes all of it. Start reading at [Open] and [Lab.Up].
package lab
