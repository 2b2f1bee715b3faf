// Package probes runs the startup, readiness and liveness probes of this machine's containers, and tells the core when
// a container's health changes. Package pod interprets the answers.
package probes
