// Package sleep stops the containers of this machine's pods that have no traffic, and starts them again for the next connection.
//
// It works below the steps of a pod. To them, and so to the cluster, a sleeping pod is running and ready, and nothing is written to
// the log. Only a pod that can't wake makes its step fail.
//
// Each pod with spec.sleep has one goroutine (cycle.go). Its state is in the kernel and in containerd: the ports that the pod's gate
// holds (package gate), and the containers that are suspended. So one procedure continues after a restart of the peer, an edit of the
// pod, or an error: if the gate holds ports and no container runs, the pod sleeps on, and otherwise it wakes.
//
// Start reading at cycle.go. docs/adr/0372-pods-sleep-below-their-steps.md has the reasons.
package sleep
