package traffic

import (
	"crypto/x509"
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
)

// Site holds the recent requests of a site at one machine.
type Site struct {
	Machine string
	Routes  []Route
}

// Route holds the settings of a route, and its rows of the proxy's table.
type Route struct {
	Site api.Key
	Path string
	// Backends names the services that get requests, and Ready counts their pods.
	Backends []string
	Ready    int
	// HTTP2 and TLS are for the connections to the pods. Strips says that those get the path without the route's.
	HTTP2, TLS, Strips bool
	Timeout            time.Duration

	// Pods lists the pods with outcomes. Own holds the requests that the proxy has answered itself.
	Pods []Pod
	Own  []traffic.Outcome
}

// Pod is a ready pod of a route.
type Pod struct {
	Name, Machine string // the name is as in pod/web-1
	At            netip.AddrPort
	// Served is zero if it has never served a request. Outcomes holds its other rows.
	Served   traffic.Outcome
	Outcomes []traffic.Outcome
}

// Hosts holds the hosts of a site, and those that visitors keep asking for although no site has them.
type Hosts struct {
	Site         api.Key
	Own, Unknown []string
}

// Setup holds the state of the port, the certificate and the users of a site at one machine.
type Setup struct {
	// Site has no name if the facts concern every site.
	Site  api.Key
	Hosts []string
	Now   time.Time

	// NotServed says why its port is not served, or is "". Holder is the pod that has the port, if any does.
	NotServed string
	Holder    PortHolder

	// Certificate is nil if there is none, or if Unreadable says why it can't be read.
	Secret      api.Key
	Certificate *x509.Certificate
	Unreadable  string

	// Unusable lists the users whose hashes the proxy can't check.
	Unusable []User
}

// PortHolder is a pod that has a port of its machine. Owner is its workload, or the pod itself.
type PortHolder struct {
	Pod, Owner string
	Port       uint16
}

// User is a value of a secret for basic authentication. HasLines says that it holds lines of an htpasswd file.
type User struct {
	Secret   api.Key
	Name     string
	HasLines bool
}

// Probe holds the answer of a failing pod to `why`.
type Probe struct {
	Site api.Key
	Pod  string
	Port uint16
	// SpeaksTLS says that the port presents a certificate, although the route sends plain HTTP.
	SpeaksTLS bool
	// Status and Text are those of the front page. The text is masked.
	Status int
	Text   string
}

func (r Route) edit() string { return "peer edit " + r.Site.String() }
func (r Route) logs() string { return "peer logs " + r.Site.String() }
func (p Pod) logs() string   { return "peer logs " + p.Name }
