package volumes

import (
	"context"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// awaitCompanions fails unless the other volumes of a volume's pods can fail over too. Alone, it would lose writes for
// nothing, and no longer match the others when their machine returns.
func (s *Store) awaitCompanions(ctx context.Context, v host.Volume, h host.Hold) error {
	if s.Companions == nil {
		return nil
	}
	others, err := s.Companions(ctx, v.Key)
	if err != nil {
		return err
	}

	for _, other := range others {
		if err := s.canFailOver(ctx, other, h); err != nil {
			message := fmt.Sprintf("it fails over only together with %s, and %v", other.Key, err)
			return &lifecycle.Error{Code: api.VolumeLost, Wait: true, Message: message}
		}
	}
	for _, other := range others {
		if heir := other.Status.String("status.machine"); heir != h.Machine && heir != other.Claim.Machine {
			continue // another machine takes its lease, and this one is next if that fails
		}
		if _, err := s.Leases.Await(ctx, other.ID); err != nil {
			return &lifecycle.Error{Code: api.NoMajority, Message: fmt.Sprintf("it fails over together with %s, which %v", other.Key, err)}
		}
	}
	return nil
}

func (s *Store) canFailOver(ctx context.Context, v volume.State, h host.Hold) error {
	if v.Claim.Sync && s.synced != nil {
		return s.synced.node.CanTakeOver(ctx, v.Volume)
	}
	r, err := s.name(v.Key).read()
	if err != nil {
		return err
	}
	h.MaxLoss = volume.MaxLoss(v.Fields)
	return r.CanFailOver(v.Volume, h)
}
