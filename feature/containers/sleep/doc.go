// Package sleep stops the containers of this machine's pods that have no traffic, and starts them again for the next connection.
//
// It works below the steps of a pod. To them, and so to the cluster, a sleeping pod is running and ready, and nothing is written to
// the log. Only a pod that can't wake makes its step fail.
//
// Each pod with spec.sleep has one goroutine (cycle.go). Its state is in the kernel and in containerd: the ports that the pod's gate
// holds (gate.go), and the containers that are suspended. So one procedure continues after a restart of the peer, an edit of the
// pod, or an error: if the gate holds ports and no container runs, the pod sleeps on, and otherwise it wakes.
//
// Start reading at cycle.go. docs/adr/0372-idle-pods.md has the reasons.
//
// # The gate
//
// A [Gate] holds the new TCP connections of a pod while its programs don't run. It is one nftables table, "inet starling-sleep", in the
// pod's own network namespace:
//
//	set held      the ports whose connections wait
//	chain input   counts each SYN from outside; logs and drops those to a held port
//
// The table sees only packets that have passed the machine's Allows and all translations, whichever address the client used.
// The peer reads the logged SYNs, and keeps the latest one of each connection. When it releases a port, it sends them into the
// pod's link again. The program then accepts the client's own connection: nothing stands between the two.
//
// The table outlives the peer. A SYN that no peer has kept is not lost, since its client repeats it.
package sleep
