// Package stephost is the machine as the built-in steps see it.
//
// The released [host.Host] can gain no method, so each later part of it is an optional interface. [Host] requires them all, and the
// compiler checks that the daemon's host and the simulator's have them. [Adapt] completes any other host. fallbacks.go says what
// happens without each part.
package stephost
