package rpc

import "connectrpc.com/connect"

// LacksCall reports whether an error says that the peer runs an older release, which has no such call.
//
// This and [LacksFields] judge an answer. A decision that is made without a call, or that all machines must make alike, asks
// package kinds/features, which reads the machine's status in the log.
func LacksCall(err error) bool { return connect.CodeOf(err) == connect.CodeUnimplemented }

// LacksFields reports whether a peer has answered without the header by which it confirms newer fields of a request. An older
// release ignores those fields, and returns no error. Call it after the stream's first Receive. A call without a stream repeats
// the field in its answer instead.
func LacksFields[T any](stream *connect.ServerStreamForClient[T], header string) bool {
	answered := stream.Err() == nil || connect.IsWireError(stream.Err())
	return answered && stream.ResponseHeader().Get(header) == ""
}
