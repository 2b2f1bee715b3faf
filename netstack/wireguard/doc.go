// Package wireguard manages a machine's WireGuard device and its tunnels to other machines. It uses
// the kernel's WireGuard if there is one, and otherwise wireguard-go in this process.
//
// A [Device] gets its desired state (on or off, and its peers) and applies it. This can be repeated
// at any time.
//
// A peer's endpoint is the address that its machine advertises, until a packet from the peer
// arrives from another address. WireGuard then answers to that address, so a machine behind a NAT
// is reachable once it has sent a packet. An idle tunnel carries a packet every 25 seconds.
//
// With [Paths], the device checks a tunnel when its machine connects, and when packets stay
// unanswered. It sends an echo request, and keeps an endpoint from which anything comes back.
// Otherwise it begins a new session at the address where the machine answers dials. If neither
// machine can dial the other, it points the peer at a forwarder: a socket on the loopback link whose
// packets travel through a connection, which a third machine carries (package udpstream). Once the
// machine can be dialled, the device tries a direct handshake, and leaves the forwarder if that succeeds.
//
// The kernel's device outlives the process, and the next process adopts it. The device in this
// process and the forwarders end with it, and their tunnels work again within seconds after the next start.
//
// Each end reports when it last received a packet from the other. Package feature/diagnose compares both
// reports, and names the side that receives nothing.
//
// Start reading at config.go, then device.go, peers.go, kernel.go and process.go (the two kinds of
// device). steering.go and watch.go choose the endpoints.
package wireguard
