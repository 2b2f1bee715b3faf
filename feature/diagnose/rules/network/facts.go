package network

import (
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/allow"
)

// Ports holds the ports of a ready pod.
type Ports struct {
	Pod   api.Key
	Owner string // its workload, or the pod itself
	// Settled says that its programs have had the time to open their ports.
	Settled bool
	// Listening lists the ports that are open at more than the loopback address, sorted.
	Listening []uint16
	Declared  []Port
	Services  []Service
}

// Port is a port that a pod declares.
type Port struct {
	Name   string
	Number uint16
	// Addresses lists those at which it is open. Reachable says that clients outside the pod reach one.
	Addresses []string
	Reachable bool
	// Called says that a site, a Service or a host port leads to it, or that it has refused connections.
	Called bool
}

// Service is a service that selects a pod.
type Service struct {
	Key api.Key
	// Implicit marks the service of a deployment's name. Mixed says that it also selects pods of other workloads.
	Implicit, Mixed bool
	Targets         []Target
}

// Target is a port of a service, which leads to the port To of a pod. ByName says that the spec sets no target.
type Target struct {
	Name, Protocol    string
	Port, To          uint16
	ByName, Reachable bool
	// OtherProtocol is the only protocol that the pod serves there, if the service does not forward it.
	OtherProtocol string
}

// Lookups holds a pod's queries to the machine's DNS server.
type Lookups struct {
	Pod   api.Key
	Owner string
	// Servers has the time since the last lookup of each name of the cluster, by NAME.NAMESPACE.
	Servers  map[string]time.Duration
	Missing  []MissingName
	IPv6Only []IPv6Name
	// Fenced lists the names that the fence of its fork has refused, sorted.
	Fenced []string
}

// MissingName has the fields of dns.MissingName, which explains them.
type MissingName struct {
	Pod           api.Key
	Name, Nearest string
	Lookups       int
	Namespaces    string
	Final         bool
}

// IPv6Name is a name with only IPv6, for whose IPv4 address a pod keeps asking. Relayable says that ipv4Names would give it one.
type IPv6Name struct {
	Name      string
	Lookups   int
	Relayable bool
}

// Attempt is a failed connection that a machine has recorded. At most one of the pointers is set.
type Attempt struct {
	Machine string
	Refusal *allow.Refusal
	Outside *allow.OutsideRefusal
	Reset   *Reset
	Fenced  *Fenced
	// Metadata is for a link-local or metadata address.
	Metadata *Metadata
}

// Metadata is a refused connection to a link-local or metadata address.
type Metadata struct {
	From        api.Key
	FromCompose bool
	To          netip.Addr
	Protocol    string
	Port        uint16
}

// OpenProject holds the connections to a machine's pods that only the exemption of their project has admitted.
type OpenProject struct {
	Exemption api.Key
	Machine   string
	Calls     []Call
}

// Call is a connection between two workloads. Line says how the server would admit it; see [allow.AdmitLine].
type Call struct {
	From, To, Protocol, Line string
	Port                     uint16
}

// Fenced is a connection that the fence of a fork has refused. To is an object or an address, and Exit the value of --allow for it.
type Fenced struct {
	From               api.Key
	To, Exit, Protocol string
	Port               uint16
}

// Reset is a TCP connection that a service or a ready pod has refused more than once. Declared lists the ports of that, sorted.
type Reset struct {
	From, To api.Key
	Port     uint16
	Declared []uint16
}

// Connections holds the established TCP connections of a pod.
type Connections struct {
	Pod api.Key
	// Awaited names the servers that have not answered its data for [BriefWait], and LongAwaited those for [LongWait].
	Awaited, LongAwaited []string
	// Clients counts the incoming connections by workload, without those of sites and probes.
	Clients map[string]int
}

// The times without an answer from which a server is listed in [Connections].
const (
	BriefWait = 50 * time.Millisecond
	LongWait  = 5 * time.Second
)

// PoolAddress is an address from a pool that a machine should answer for.
type PoolAddress struct {
	Machine string
	// Object is the service or site with the address.
	Object, Pool api.Key
	Address      netip.Addr
	// UsedBy describes its other user, or is "".
	UsedBy string
	// OffLink says that it is in no subnet of the machine. Subnets are those of the uplink.
	OffLink bool
	Subnets []netip.Prefix
}
