package facts

import (
	"context"
	"time"

	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/lifecycle/finding"
)

// Collectors holds the sources of a machine's checks.
type Collectors struct {
	Doctor     *Doctor
	Containers *Containers
	Storage    *Storage
	Traffic    *Traffic
	Network    *Network
	Links      *Links
	Usage      *Usage
	Deadlines  *Deadlines
	Firewall   *Firewall

	// These parts report their own findings.
	Faults, Sleep, Ports               observe.Check
	Advice, Updates, Shipping, Metrics func(context.Context) ([]finding.Finding, error)
}

// Checks returns this machine's checks.
func (c Collectors) Checks() []observe.Check {
	return keepingRunCauses(c.Containers.Core, []observe.Check{
		observe.NewCheck("the machine", time.Minute, c.Doctor.findings),
		c.Faults,
		observe.NewCheck("the ports of pods", 30*time.Second, c.Network.checkPorts),
		c.Containers.limits(c.Network),
		c.Storage.check("the volumes", time.Minute, readVolume),
		observe.NewCheck("the shares of pods", 20*time.Second, c.Storage.checkShares),
		c.Containers.failures(),
		observe.NewCheck("the hooks of pods", 10*time.Second, c.Containers.checkHooks),
		observe.NewCheck("the sites", 10*time.Second, c.Traffic.checkSites),
		observe.NewCheck("the requests of sites", 10*time.Second, c.Traffic.checkRequests),
		observe.NewCheck("the resolvers", 10*time.Second, c.Traffic.checkResolvers),
		observe.NewCheck("the connections of pods", 10*time.Second, c.Network.checkConnections),
		observe.NewCheck("the addresses of pools", 10*time.Second, c.Network.checkPools),
		observe.NewCheck("the load of deployments", 5*time.Second, c.Advice),
		observe.NewCheck("the updates of deployments", 5*time.Second, c.Updates),
		observe.NewCheck("the links to other machines", 10*time.Second, c.Links.checkLinks),
		observe.NewCheck("the paths to other machines", 30*time.Minute, c.Network.checkPaths),
		observe.NewCheck("the meaning of tags", time.Hour, c.Containers.checkTags),
		c.Sleep,
		c.Ports,
		c.Firewall.check(),
		c.Deadlines.check(),
		mixedCheck(c.Deadlines.Core),
		observe.NewCheck("the shipping of logs", 10*time.Second, c.Shipping),
		c.Usage.historyCheck(),
		observe.NewCheck("the port for metrics", 10*time.Second, c.Metrics),
		// These come last, so that a long report loses its evidence first.
		observe.NewCheck("the details of requests", time.Hour, c.Traffic.describeRequests),
		c.Traffic.probeCheck(),
		c.Usage.loadCheck(),
		observe.NewCheck("the requests of pods", time.Hour, c.Network.checkEstablished),
		observe.NewCheck("the lookups of pods", 30*time.Second, c.Traffic.checkLookups),
		c.Containers.details(),
		c.Storage.check("the contents of volumes", time.Hour, measureVolume),
	})
}
