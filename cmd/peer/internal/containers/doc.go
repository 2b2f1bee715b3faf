// Package containers has the commands that reach into containers: logs, exec, cp and forward.
//
// forward_port.go connects a loopback port of this computer to a pod, or to a peer's registry.
package containers
