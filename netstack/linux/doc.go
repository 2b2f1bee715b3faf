// Package linux applies the plans of package netstack to the kernel's network.
//
// [Network] implements host.Network for one machine. Every operation compares first and writes only
// what differs, so it can be repeated at any time. That adopts what an earlier run left: nothing is
// stored on disk, and the kernel holds the state. It also repairs what others have deleted;
// [Network.Run] does so when the kernel reports a change. The routes of a pod's eth0 are the
// exception: once set, they belong to its containers.
//
// The package changes and removes only its own objects: links whose name begins with "slp", routes
// of protocol 83, the nftables table "inet starling", namespaces named "starling.SCOPE.POD",
// addresses of the cluster's prefix and 192.0.0.7 on lo, and the address that netstack.LinkLocal
// derives from the machine's prefix.
//
// It works in the machine's network namespace: that of the process, or the one that Config names. A
// thread enters another namespace only while it is locked to its own goroutine ([Within]).
//
// Start reading at network.go, then machine.go and pod.go.
package linux
