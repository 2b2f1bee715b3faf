package rpc

import "connectrpc.com/connect"

// LacksCall reports whether an error says that the peer runs an older release, which has no such call.
//
// It judges an answer. A decision that is made without a call, or that all machines must make alike, asks
// package kinds/level, which reads the machine's status in the log.
func LacksCall(err error) bool { return connect.CodeOf(err) == connect.CodeUnimplemented }
