package rpc

import (
	"errors"
	"time"

	"connectrpc.com/connect"
)

// ConnectTime is how long a new connection to another machine may take, as through a carrier. An idle one is closed after a minute, so
// every short timeout of a call includes this.
const ConnectTime = 3 * time.Second

// Message returns an error's message for people, without the protocol's status.
func Message(err error) string {
	var known *connect.Error
	if errors.As(err, &known) {
		return known.Message()
	}
	return err.Error()
}
