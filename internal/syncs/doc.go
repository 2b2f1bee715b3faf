// Package syncs has helpers for goroutines: waits that a context ends, locks by key, and asking many machines at once.
package syncs
