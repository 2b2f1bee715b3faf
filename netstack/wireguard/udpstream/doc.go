// Package udpstream passes the datagrams of a local UDP port through a connection to another machine, and back. WireGuard uses it
// where its packets can't travel directly.
//
// A [Forwarder] has one socket on the loopback link and at most one connection. Either end dials when it has a datagram and no
// connection. The forwarder neither reads nor protects the datagrams.
//
// On the connection, each datagram follows its length in two bytes. The length 0 is followed by an acknowledgement: the number of
// datagrams received so far, in eight bytes. Nothing is sent again. The acknowledgements show that the connection lives, and how long
// datagrams wait in the buffers on the way, those of a carrier included. While they wait too long, the sender pauses and its queue
// drops datagrams, so that TCP inside the tunnel slows down. An idle connection carries nothing, and has no timer.
//
// Start reading at forwarder.go, then session.go, window.go, queue.go and socket.go.
package udpstream
