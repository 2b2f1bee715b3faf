package kindtest

import (
	"context"
	"errors"
	"slices"
	"time"

	"starling.dev/starling/kinds/host"
)

// Shares implements [host.Host]. Mounts fail with the operation "shares".
func (h *Host) Shares() host.Shares { return shares{h} }

type shares struct{ h *Host }

func (s shares) Mount(_ context.Context, _ string, share host.Share) error {
	if slices.Contains(s.h.Mounted, share.ID) {
		return nil
	}
	if err := s.h.Fails["shares"]; err != nil {
		return err
	}
	s.h.Mounted = append(s.h.Mounted, share.ID)
	return nil
}

func (s shares) Dir(_, id string) (string, error) {
	if !slices.Contains(s.h.Mounted, id) {
		return "", errors.New("it is not mounted")
	}
	return "/shares/" + id, nil
}

func (s shares) Prune(_ string, keep []string) error {
	s.h.Mounted = slices.DeleteFunc(s.h.Mounted, func(id string) bool { return !slices.Contains(keep, id) })
	return nil
}

func (shares) Unblock(string, []string, time.Duration) (stop func()) { return func() {} }
