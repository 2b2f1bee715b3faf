package claims

import "slices"

// The ports of a peer, unless a flag sets others.
const (
	GossipPort = 7946
	StreamPort = 7947
	TunnelPort = 51820
	// NamesPort is the port of the name server's sockets. Pods and firewalls see port 53, which stays free for other programs.
	NamesPort = 7953
	// FirstSyncPort begins the SyncPorts ports of synchronous volumes.
	FirstSyncPort, SyncPorts = 29700, 256
)

// Port is a port that a peer listens on, or a range of them.
type Port struct {
	Protocols    []string // tcp | udp
	Number, Last uint16   // Last is 0 for a single port
	// Spare lists the ports that the peer tries, in order, if Number is taken.
	Spare []uint16
	// Flag is the flag of `peer up` that sets another port. Exactly the ports that every machine opens for the others have one.
	Flag    string
	For     string
	IfTaken string // empty if the peer does not start then
}

// Choices returns the port and its spares.
func (p Port) Choices() []uint16 { return slices.Concat([]uint16{p.Number}, p.Spare) }

// Tunnel returns the port of WireGuard. Its spares avoid 51821, which other VPNs take as their second port.
func Tunnel() Port {
	return Port{
		Protocols: []string{"udp"}, Number: TunnelPort, Spare: []uint16{7948, 7949, 7950, 7951}, Flag: "--wireguard-port",
		For:     "the pods' traffic through WireGuard",
		IfTaken: "the machine takes the first free spare port and keeps it, and the other machines learn it",
	}
}

// Ports returns all ports of a peer.
func Ports() []Port {
	const noSites = "the machine serves no sites there, and `why` names the other program"
	tcp := []string{"tcp"}
	return []Port{
		{Protocols: []string{"udp"}, Number: GossipPort, Flag: "--gossip-port", For: "finding out which machines are alive"},
		{Protocols: tcp, Number: StreamPort, Flag: "--stream-port", For: "replication, and the commands of users"},
		Tunnel(),
		{
			Protocols: []string{"udp", "tcp"}, Number: NamesPort,
			For:     "names for the machine's own pods; they and firewalls see port 53, which stays free",
			IfTaken: "pods resolve no names until it is free, and `why` says so",
		},
		{Protocols: tcp, Number: 80, For: "sites, while there are any", IfTaken: noSites},
		{Protocols: tcp, Number: 443, For: "sites, while there are any", IfTaken: noSites},
		{
			Protocols: tcp, Number: FirstSyncPort, Last: FirstSyncPort + SyncPorts - 1,
			For:     "synchronous volumes, one port each, inside the tunnels",
			IfTaken: "the volume does not reach its copy",
		},
	}
}
