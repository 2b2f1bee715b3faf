package facts

import (
	"cmp"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack/dns/standby"
	"starling.dev/starling/netstack/service"
)

// Proxy is the server of this machine's sites.
type Proxy interface {
	Sites() []sites.Site
	Health() (services string, sites sites.Report)
}

// Traffic looks at the requests to this machine's sites, and at the lookups of its pods.
type Traffic struct {
	Proxy      Proxy
	Names      *standby.Primary
	ResolvConf string // the file that replaces the machine's resolv.conf
	Directory  *service.Directory
	Containers *Containers
	Self       func() string // this machine's name

	// probes holds the last answers to `why`, by site. Checks run one at a time, so it needs no lock.
	probes map[api.Key]siteProbe
}

// Health implements server.Network.
func (t *Traffic) Health() *apiv1.HealthResponse {
	services, sites := t.Proxy.Health()
	names := ""
	select {
	case <-t.Names.Server.Ready():
	default:
		names = "the server does not listen"
	}
	return &apiv1.HealthResponse{
		Checks: map[string]*apiv1.Check{
			"services": {Fault: services}, "sites": {Fault: cmp.Or(sites.Failed, sites.NoHTTPS)}, "DNS": {Fault: names},
		},
		Requests: sites.Requests, Errors: sites.Errors,
	}
}
