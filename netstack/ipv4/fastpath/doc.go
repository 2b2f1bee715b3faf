// Package fastpath translates simple packets between pods and the IPv4 internet inside the kernel.
// They don't need the slower TUN links of package clat.
//
// The eBPF program ebpf/nat64.c does the translation. The comment at its top lists the packets that
// it takes, where, and their translation, which equals package xlat's. clang makes nat64.o from it
// (`make generate`). The object is embedded, and a test of scripts/gen checks that it is current.
//
// This package loads the object, keeps the pods in its maps, and attaches the programs to links. It
// uses tcx, or a clsact queueing discipline on kernels before 6.6. Programs and maps outlive the
// process, so pods keep their IPv4 connections while a peer restarts. The next process replaces the
// programs in place.
//
// Both ways of a connection use the machine's NAT64 link, as packets from the TUN do. Otherwise the
// kernel's reverse path check and host firewalls would see two links for one connection.
//
// [Aliases] is a second set of programs, ebpf/alias.c. They translate between IPv4 aliases and IPv6, and need no TUN link.
//
// Every function works in the network namespace of the calling thread.
//
// Start reading at ebpf/nat64.c, then path.go and hook.go.
package fastpath
