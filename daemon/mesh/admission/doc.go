// Package admission lets new machines into the cluster: it redeems their tokens, passes them on to their sponsors, and calls them.
package admission
