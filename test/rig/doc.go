// Package rig runs a peer without containers, network and membership, for benchmarks and tests. It uses the
// production loop and core, a real store in Badger, the API on a Unix socket, and streams over real sockets. Its
// host completes each action of a step at once.
//
// A rig is opened on a directory ([Open]). The keys of its cluster derive from the names of the machines, so
// that several rigs, even in different processes, form one cluster. [Fill] writes many objects into a directory.
package rig
