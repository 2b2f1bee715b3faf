// Package network judges the ports, connections and lookups of one machine's pods, and the addresses that it has from pools.
package network
