package podsocket

import (
	"context"
	"net"

	"starling.dev/starling/api"
)

// Conn is a connection from a pod. It is closed when the pod's role changes, which ends its streams.
type Conn struct {
	net.Conn
	socket *socket
	// lookup and admitted are set when the connection is admitted, and never change afterwards. admitted is the pod's account on
	// this socket at that time.
	lookup   Lookup
	admitted Account
	// release tells the socket that the connection has ended. It may be called repeatedly.
	release func()
}

// Close closes the connection.
func (c *Conn) Close() error {
	c.release()
	return c.Conn.Close()
}

// Account returns the caller as of now. If the pod has lost its access, it also returns an error with the code Unauthorized.
func (c *Conn) Account(ctx context.Context) (Account, error) {
	account, err := c.lookup(ctx, c.socket.id.pod, c.admitted.Pod)
	if err != nil {
		return Account{}, err
	}

	account = account.limitedTo(c.admitted.Role)
	if account.Role == "" {
		return account, api.Errorf(api.Unauthorized,
			"this pod has lost its access to the cluster: it is being deleted, or `access` was removed from its spec or its parent's")
	}
	return account, nil
}
