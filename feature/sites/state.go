package sites

import (
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
)

// State is the complete input of a machine's server for sites.
type State struct {
	Sites []Site
	// Pods lists the pods of the services in the sites' routes.
	Pods []Pods
	// Callers lists the pods of this machine, if there is an internal site.
	Callers []Caller `json:",omitempty"`
	// Stale says that the peer has just started, and does not know yet whether the cluster has replaced this machine's pods.
	Stale bool `json:",omitempty"`
	// OutOfService makes the health check fail, since the machine is drained or shuts down.
	OutOfService bool `json:",omitempty"`
}

// Pods lists the addresses at which the pods of a service accept connections for one of its ports.
type Pods struct {
	Service api.Key
	Port    string
	At      []netip.AddrPort
	Traits  Traits `json:",omitzero"`
}

// Traits says how to choose among the pods of a service, and how to treat them.
type Traits struct {
	Affinity bool // a client stays with one pod
	Sleeps   bool // a connection may have to wait while its pod wakes
	// SleepsAfter is how long a pod that may sleep stays awake after a request.
	SleepsAfter time.Duration `json:",omitempty"`
	// Guarded says that the pods' namespace has Allows, and First holds the own address of each pod that is listed by its second. Only
	// the pods of internal sites need them.
	Guarded bool                      `json:",omitempty"`
	First   map[netip.Addr]netip.Addr `json:",omitempty"`
	// Closed says that the pods admit only those callers of other projects that have them in [Caller.Admitted].
	Closed bool `json:",omitempty"`
	// Cohorts names groups of pods, of each of which at most half are skipped for their failures. The other pods are one group.
	Cohorts map[netip.AddrPort]string `json:",omitempty"`
	// Far holds the pods that get requests only when the others fail.
	Far map[netip.AddrPort]bool `json:",omitempty"`
	// Fallback lists further pods, whose machines may be lost. They get a request when no other pod is left to try.
	Fallback []netip.AddrPort `json:",omitempty"`
	// Doubted says that the machines of all pods may be lost. Fallback is empty then.
	Doubted bool `json:",omitempty"`
	// FailsOverSoon says that a pod is replaced within a hold if its machine is lost.
	FailsOverSoon bool `json:",omitempty"`
	// Restarting says that a pod restarts or moves for a planned reason, or is about to, and that no up-to-date one is ready.
	Restarting bool `json:",omitempty"`
	// Stopped says that no pod should become ready.
	Stopped bool `json:",omitempty"`
	// Local lists the pods of this machine, which come last once its peer is gone. It is empty if other machines may be unreachable then.
	Local []netip.AddrPort `json:",omitempty"`

	// heldUntil is the end of the service's last hold; see hold.go.
	heldUntil time.Time
	// starting means that the service is wanted, and has had no pod since its creation or its last stop.
	starting bool
}

// servicePort is a port of a service, by name or number.
type servicePort struct {
	api.Key
	port string
}

// order is one update from the peer to the process.
type order struct {
	State
	// Drains holds the addresses of the pods for whose open requests the peer waits, by the ID of the drain. A drain
	// without addresses waits for the evictions.
	Drains map[uint64][]netip.Addr `json:",omitempty"`
}

// message is one update from the process to the peer.
type message struct {
	Report
	// Accesses holds the entries of the access log since the last message.
	Accesses []traffic.Accesses `json:",omitempty"`
	// Drained lists the drains that have finished since the last message.
	Drained []uint64 `json:",omitempty"`
}

// Report is the status of a server for sites.
type Report struct {
	// Failed says why the ports are not served although there are sites. It is empty if they are.
	Failed string
	// NoHTTPS says why only the port for HTTP is served. Failed is empty then, since sites without a certificate work.
	NoHTTPS string `json:",omitempty"`
	// Awaited lists the addresses that another program has. The process can't open them later, so it needs a successor when one is free.
	Awaited []netip.AddrPort `json:",omitempty"`
	// Failures lists the sites without a certificate, with the reasons.
	Failures map[string]string
	// Requests counts the requests for pods since the process started, and Errors those with a status of 500 or more.
	Requests, Errors int64
	// Outcomes says how recent requests have ended.
	Outcomes []traffic.Outcome `json:",omitempty"`
	// Traffic holds the counts of the routes and their pods.
	Traffic []traffic.Sample `json:",omitempty"`
	// Unconfined says which privileges the process could not give up. It is empty if it has none left.
	Unconfined string `json:",omitempty"`
}
