// Package rpc holds what all calls to a peer share: the time to connect, keys, times and errors in the form of the wire API, and the
// signs of an older release.
package rpc
