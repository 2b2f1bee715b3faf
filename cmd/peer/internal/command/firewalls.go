package command

import (
	"context"
	"slices"
	"sync"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/pod"
)

// firewallsTimeout bounds the questions about firewalls, for which all machines run their checks.
const firewallsTimeout = 5 * time.Second

// withSpec is an object or an edit.
type withSpec interface {
	GetKey() *apiv1.Key
	GetFields() map[string]string
}

// PrintClosedPorts names the host ports of some workloads that a machine's firewall closes, and the commands that open them.
func PrintClosedPorts[T withSpec](ctx context.Context, c *Parts, workloads []T) {
	ctx, cancel := context.WithTimeout(ctx, firewallsTimeout)
	defer cancel()

	peer, answers := c.Conn.Peer(), make([]*apiv1.WhyResponse, len(workloads))
	var asking sync.WaitGroup
	for i, e := range workloads {
		if pod.HasHostPorts(e.GetFields()) {
			asking.Go(func() { answers[i], _ = peer.Why(ctx, &apiv1.WhyRequest{Key: e.GetKey()}) }) // it only adds advice
		}
	}
	asking.Wait()

	var told []string
	for _, answer := range answers {
		for _, f := range answer.GetFindings() { // they include those of dependencies
			if f.GetCode() == pod.PortFirewalled && !slices.Contains(told, f.GetRule()) {
				c.Term.Say("%s. %s", f.GetRule(), f.GetRemedy())
				told = append(told, f.GetRule())
			}
		}
	}
}
