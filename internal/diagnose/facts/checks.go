package facts

import (
	"context"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/observe"
)

// Collectors holds the sources of a machine's checks.
type Collectors struct {
	Containers *Containers
	Storage    *Storage
	Traffic    *Traffic
	Network    *Network
	Links      *Links
	Usage      *Usage

	// These parts report their own findings.
	Faults, Sleep             observe.Check
	Advice, Shipping, Metrics func(context.Context) ([]*apiv1.Finding, error)
}

// Checks returns what this machine observes beside the findings of [Doctor.Findings].
func (c Collectors) Checks() []observe.Check {
	return []observe.Check{
		c.Faults,
		{Name: "the ports of pods", Every: 30 * time.Second, Run: c.Network.checkPorts},
		c.Containers.limits(c.Network),
		c.Storage.check("the volumes", time.Minute, readVolume),
		observe.NewCheck("the shares of pods", 20*time.Second, c.Storage.checkShares),
		c.Containers.failures(),
		{Name: "the sites", Every: 10 * time.Second, Run: c.Traffic.checkSites},
		{Name: "requests and lookups", Every: 10 * time.Second, Run: c.Traffic.checkTraffic},
		{Name: "the connections of pods", Every: 10 * time.Second, Run: c.Network.checkConnections},
		{Name: "the addresses of pools", Every: 10 * time.Second, Run: c.Network.checkPools},
		{Name: "the load of deployments", Every: 5 * time.Second, Run: c.Advice},
		{Name: "packet loss", Every: 10 * time.Second, Run: c.Links.checkLoss},
		{Name: "the links to other machines", Every: 10 * time.Second, Run: c.Links.checkLinks},
		{Name: "the paths to other machines", Every: 30 * time.Minute, Run: c.Network.checkPaths},
		observe.NewCheck("the meaning of tags", time.Hour, c.Containers.checkTags),
		c.Sleep,
		{Name: "the shipping of logs", Every: 10 * time.Second, Run: c.Shipping},
		c.Usage.historyCheck(),
		{Name: "the port for metrics", Every: 10 * time.Second, Run: c.Metrics},
		// These come last, so that a long report loses its evidence first.
		{Name: "the quality of sites", Every: time.Hour, Run: c.Traffic.checkQuality},
		{Name: "the error pages of sites", Every: time.Hour, Run: c.Traffic.errorPages},
		c.Usage.loadCheck(),
		{Name: "the requests of pods", Every: time.Hour, Run: c.Network.checkEstablished},
		{Name: "the servers of pods", Every: 30 * time.Second, Run: c.Traffic.contacts},
		c.Containers.details(),
		c.Storage.check("the contents of volumes", time.Hour, measureVolume),
	}
}
