// Package rpc holds what all calls to a peer share: the time to connect, the message of an error, and the signs of an older release.
package rpc
