package site

import (
	"net/netip"

	"starling.dev/starling/api"
)

// State is the complete input of a machine's server for sites.
type State struct {
	Sites []Site
	// Pods lists the pods of the services in the sites' routes.
	Pods []Pods
}

// Pods lists the addresses at which the pods of a service accept connections for one of its ports.
type Pods struct {
	Service api.Key
	Port    string
	At      []netip.AddrPort
}

// endpoints returns a function that finds pods by service and port.
func (s State) endpoints() Endpoints {
	type port struct {
		api.Key
		port string
	}
	at := map[port][]netip.AddrPort{}
	for _, p := range s.Pods {
		at[port{p.Service, p.Port}] = p.At
	}
	return func(k api.Key, p string) []netip.AddrPort { return at[port{k, p}] }
}

// Report is the status of a server for sites.
type Report struct {
	// Failed says why the ports are not served although there are sites. It is empty if they are.
	Failed string
	// Failures lists the sites without a certificate, with the reasons.
	Failures map[string]string
	// Requests counts the requests for pods since the process started, and Errors those with a status of 500 or more.
	Requests, Errors int64
	// Failing lists the routes whose pods fail their requests. A process of an earlier release leaves it out.
	Failing []FailingRoute `json:",omitempty"`
	// Rejecting lists the routes whose pods answer, but serve nothing. A process of an earlier release leaves it out.
	Rejecting []RejectingRoute `json:",omitempty"`
	// UnknownHosts lists the hosts that visitors keep asking for, and that no site had at the time, sorted.
	UnknownHosts []string `json:",omitempty"`
	// Unconfined says which privileges the process could not give up. It is empty if it has none left.
	Unconfined string `json:",omitempty"`
}
