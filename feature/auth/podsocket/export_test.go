package podsocket

const (
	MaxOpen    = maxOpen
	SocketName = socketName
)

// Connections returns the number of open connections on the socket of a connection.
func Connections(c *Conn) int { return len(c.socket.open()) }
