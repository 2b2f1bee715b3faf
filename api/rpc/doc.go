// Package rpc holds what all calls to a peer share: the time to connect, the message of an error, and the signs of an older release.
//
// It also converts keys, times and errors to the form of the wire API (api/v1).
package rpc
