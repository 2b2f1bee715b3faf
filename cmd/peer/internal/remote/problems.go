package remote

import (
	"context"
	"slices"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle/finding"
)

// tunnelPatience is how long the tunnels of a new machine may take to work. Behind a NAT, they first have to find a carrier.
const tunnelPatience = 20 * time.Second

// lastingProblems returns the findings about a machine that has just joined. While a tunnel fails, it asks again for a while.
func lastingProblems(ctx context.Context, why func() (*apiv1.WhyResponse, error)) ([]*apiv1.Fault, error) {
	isTunnel := func(f *apiv1.Fault) bool { return f.GetCode() == finding.TunnelFailed }
	deadline := time.Now().Add(tunnelPatience)
	for {
		answer, err := why()
		if !slices.ContainsFunc(answer.GetBeside(), isTunnel) || time.Now().After(deadline) {
			return answer.GetBeside(), err
		}
		if !syncs.After(ctx, time.Second) {
			return nil, ctx.Err()
		}
	}
}
