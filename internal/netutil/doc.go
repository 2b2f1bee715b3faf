// Package netutil has helpers for connections. [Lobby] bounds those of strangers, and [Splice] joins two. [AllRefused] and [RetryAfter]
// read the failures of calls.
package netutil
