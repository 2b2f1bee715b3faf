// Package tunnels turns the machine's WireGuard device on and off, gives it the transport's paths to other machines, and reports its state.
package tunnels
