package volumes

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/volume"
)

// replace asks for other data, and waits until the volume continues from it.
func (v Volume) replace(ctx context.Context, message string, r volume.Request) error {
	before, err := v.state(ctx)
	if err != nil {
		return err
	}
	if err := v.write(ctx, message, v.patch(volume.FieldRequest, before.Ask(r))); err != nil {
		return err
	}

	s, err := v.awaitConfirmed(ctx, requestEnded(r.Machine))
	if err != nil {
		return err
	}
	if s.Claim.RequestedTerm() <= before.Claim.Term {
		return api.Errorf(api.NotInForce, "%s has kept its data, because the request was cancelled, or overtaken by a move or a failover; "+
			"see `peer why %[1]s`, and try again", s.Key)
	}
	return v.reportArrival(s, r.Machine)
}

// confirmPatience is how long a command waits for a majority, once the data is replaced.
const confirmPatience = 30 * time.Second

// awaitConfirmed waits for the end of a request for other data, until no failover can undo that. A home that was just cut off still has
// its lease for seconds, and may replace the data while the others prepare to continue from a copy.
func (v Volume) awaitConfirmed(ctx context.Context, ended func(state) bool) (state, error) {
	s, err := v.await(ctx, volume.StepHold, ended)
	if err != nil || !s.Claim.Leased {
		return s, err
	}

	waiting, cancel := context.WithTimeout(ctx, confirmPatience)
	defer cancel()
	for !v.reachesMajority(waiting) {
		if !syncs.After(waiting, time.Second) {
			return s, api.Errorf(api.NotInForce, "too few voters answer, so a failover of %s may undo this; "+
				"see `peer why %[1]s` once they are reachable", s.Key)
		}
	}
	return v.await(ctx, volume.StepHold, ended)
}

// reachesMajority reports whether the peer counts a majority of the voters, and all machines that it takes for alive answer it now.
func (v Volume) reachesMajority(ctx context.Context) bool {
	got, err := v.Peer.Volumes(ctx, &apiv1.VolumesRequest{}) // it asks all machines
	view := got.GetView()
	isNewlySilent := func(machine string) bool {
		_, known := view.GetSilentSinceMs()[machine]
		return !known
	}
	return err == nil && view.GetVoters() >= view.GetMajority() && !slices.ContainsFunc(view.GetUnreachable(), isNewlySilent)
}
