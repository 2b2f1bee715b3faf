// Package past puts the earlier states of a volume into one list, and chooses from it by time.
//
// Start with [List] and [Choose].
package past
