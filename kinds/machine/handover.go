package machine

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

const (
	// derivedTakers lists the managers that are not drained. A drain that follows another hands its images on.
	derivedTakers = "handover.takers"
	// derivedDrain is another value for each drain.
	derivedDrain = "handover.drain"
)

// handover holds up a drain until other machines have the images that workloads need of this one.
func handover() lifecycle.Step {
	return lifecycle.Step{
		Name:       "handover",
		If:         []string{derivedTakers},
		RequiredBy: []string{api.TargetDrained},
		Where:      lifecycle.OnMachine,
		Reads:      []string{"handover"},
		Timeout:    time.Hour,
		Retry:      lifecycle.Retry{Base: time.Second, Max: 30 * time.Second},
		Do:         host.Do(transferImages),
	}
}

func transferImages(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if err := h.TransferImages(ctx, in.Fields.Strings(derivedTakers)); err != nil {
		return nil, fmt.Errorf("transfer the images that workloads need: %w; bring another manager back, or make room on it", err)
	}
	return lifecycle.Outputs{}, nil
}

// deriveHandover returns the reads of the step handover. There are none if the machine is not drained, or if no other can take its
// images. Nobody takes those of a member, and a peer below [level.Retention] does not know the step. A machine whose runtime is
// unavailable can give none, and that fault must not prevent its drain.
func deriveHandover(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	if !isDrained(o) || c.Member(o.Key.Name).Untrusted || o.Results["runtime"].Code == api.RuntimeUnavailable {
		return nil
	}
	c.Follow(api.Key{Kind: o.Key.Kind})
	if level.Behind(c, level.Retention) != "" {
		return nil
	}

	var takers []string
	for _, m := range c.Objects(o.Key.Kind) {
		if name := m.Key.Name; c.Belongs(name) && !isDrained(m) && !c.Member(name).Untrusted {
			takers = append(takers, name)
		}
	}
	if len(takers) == 0 {
		return nil
	}
	return api.Fields{derivedTakers: api.List(takers...), derivedDrain: api.Str(strconv.FormatUint(o.Heads, 16))}
}

func isDrained(machine *lifecycle.Object) bool {
	return machine.Fields.String("lifecycle.target") == api.TargetDrained
}
