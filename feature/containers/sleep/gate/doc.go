// Package gate holds the new TCP connections of a pod while its programs don't run.
//
// A gate is one nftables table, "inet starling-sleep", in the pod's own network namespace:
//
//	set held      the ports whose connections wait
//	chain input   counts each SYN from outside; logs and drops those to a held port
//
// The table sees only packets that have passed the machine's Allows and all translations, whichever address the client used.
// The peer reads the logged SYNs, and keeps the latest one of each connection. When it releases a port, it sends them into the
// pod's link again. The program then accepts the client's own connection: nothing stands between the two.
//
// The table outlives the peer. A SYN that no peer has kept is not lost, since its client repeats it.
//
// Start reading at gate.go.
package gate
