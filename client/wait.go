package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// Holds reports whether a condition is met. A target doesn't hold while the object is moving to another one,
// and a step doesn't hold if its result is out of date.
func Holds(state *apiv1.ObjectState, condition string) (bool, error) {
	converged := state.GetObject().GetVerdict() == "converged"
	if state.GetObject().GetPhase() == "machine silent" {
		return false, nil // the recorded state may be wrong
	}
	switch condition {
	case "deleted":
		return state.GetGone(), nil
	case api.TargetStopped, api.TargetDrained:
		return converged && state.GetGoal() == condition, nil
	}
	if state.GetGone() {
		return false, nil
	}
	switch condition {
	case "converged":
		return converged, failed(state)
	case "completed":
		return converged && state.GetObject().GetPhase() == condition, failed(state)
	}
	var steps []string
	for _, st := range state.GetSteps() {
		if st.GetStep() == condition {
			if st.GetState() == "done" && !st.GetDirty() {
				return true, nil
			}
			return false, failed(state)
		}
		steps = append(steps, st.GetStep())
	}
	return false, fmt.Errorf("--for %s: %s has no such target or step; use converged, completed, deleted, %s",
		condition, KeyOf(state.GetObject().GetKey()), strings.Join(steps, ", "))
}

// failed returns an error if a container, a job or a rollout failed and won't be retried.
func failed(state *apiv1.ObjectState) error {
	for _, st := range state.GetSteps() {
		if (st.GetCode() == api.ContainerExited || api.Final(st.GetCode())) && st.GetState() == "blocked" {
			return api.Errorf(st.GetCode(), "%s: %s", KeyOf(state.GetObject().GetKey()), st.GetMessage())
		}
	}
	return nil
}

// Arriving returns the transfers of the images that unfinished objects need. It returns nil if a machine answers slowly.
func (c *Client) Arriving(ctx context.Context, states []*apiv1.ObjectState) []*apiv1.Image {
	needed := map[string]bool{}
	for _, s := range states {
		spec := api.Fields(s.GetObject().GetFields())
		for _, name := range spec.Keys("spec.containers") {
			if s.GetObject().GetVerdict() != "converged" {
				needed[spec.String("spec.containers."+name+".image")] = true
			}
		}
	}
	if len(needed) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	got, _ := c.Images(ctx, &apiv1.ImagesRequest{})
	return slices.DeleteFunc(got.GetImages(), func(i *apiv1.Image) bool {
		return !i.GetArriving() || !needed[i.GetName()] && !needed[strings.TrimSuffix(i.GetName(), "@"+i.GetDigest())]
	})
}
