//go:build system

package oci

import (
	"context"
	"errors"
	"testing"
	"time"

	"starling.dev/starling/kinds/host"
)

func TestOnlyNewContainersNeedATurn(t *testing.T) {
	f := newFixture(t)
	old := f.ensure(app("wait"))[0]
	f.turns = make(startTurns) // there is never a turn
	f.ensure(app("wait"))

	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	f.cfg.LogOpened = func() { time.AfterFunc(time.Second, cancel) }
	changed := app("wait")
	changed.CPU = 500
	_, err := f.Containers().Ensure(ctx, f.pod, []host.ContainerSpec{changed})
	if !errors.Is(err, context.Canceled) || !alive(old.PID) {
		t.Errorf("without a turn, the replacement ends with %v; the old container runs: %t", err, alive(old.PID))
	}
}
