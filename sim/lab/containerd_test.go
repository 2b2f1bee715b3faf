package lab

import (
	"context"
	"errors"
	"testing"
)

// stubborn is a runtime with a container that ignores its stop signal.
type stubborn struct{ killed, purged bool }

func (s *stubborn) StopAll(context.Context) error {
	s.killed = true
	return errors.New("another container has ended meanwhile")
}

func (s *stubborn) Purge(context.Context) error {
	if !s.killed {
		return errors.New("waited for the grace period")
	}
	s.purged = true
	return nil
}

func TestDownDoesNotWaitForGracePeriods(t *testing.T) {
	var rt stubborn
	if err := purgeAtOnce(t.Context(), &rt); err != nil || !rt.purged {
		t.Errorf("purged: %v, error: %v", rt.purged, err)
	}
}
