// Package alias gives IPv4 aliases to pods, services and deployments, in their step address.
//
// An object keeps its alias for life. Two sides of a partition may pick the same number. The object with the lower ID then keeps it,
// and the other gets a new one. A deployment remembers the aliases of its pods (slots.go).
package alias
