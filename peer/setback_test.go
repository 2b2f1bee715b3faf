package peer

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/crdt"
)

// The date of a test can't jump, so the boot-time clock jumps in the other direction.
func TestCoreIsReplacedWhenTheClockIsSetBack(t *testing.T) {
	for _, tt := range []struct {
		name  string
		jumps []time.Duration // of the date
		cores int64
	}{
		{"forward", []time.Duration{2 * time.Hour}, 1},
		{"a little back", []time.Duration{-setBackSlack / 2}, 1},
		{"forward and back", []time.Duration{2 * time.Hour, -2 * time.Hour}, 2},
		{"back in small steps", []time.Duration{-setBackSlack / 2, -setBackSlack / 2, -setBackSlack / 2}, 2},
	} {
		c := newCluster(t, 1)
		synctest.Test(t, func(t *testing.T) {
			var cores, jumped atomic.Int64
			booted := time.Now().Add(-24 * time.Hour)
			d, err := NewDriver(DriverConfig{
				Transport: noDisk{}, Host: c.cores[0].host, Verifier: NewVerifier(crdt.VerifyEd25519), Logger: slog.New(slog.DiscardHandler),
				Boot: func() time.Duration { return time.Since(booted) - time.Duration(jumped.Load()) },
				Open: func(context.Context) (*Core, Disk, error) {
					cores.Add(1)
					core, err := New(c.cores[0].core.cfg, recoveryOf(c.cores[0]), time.Now())
					return core, noDisk{}, err
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			go func() { _ = d.Run(t.Context()) }() // it ends with the test

			for _, jump := range append([]time.Duration{0}, tt.jumps...) {
				jumped.Add(int64(jump))
				<-time.After(2 * longest)
			}
			if cores.Load() != tt.cores || d.Unsaved() != nil {
				t.Errorf("%s: %d cores, want %d; %v", tt.name, cores.Load(), tt.cores, d.Unsaved())
			}
		})
	}
}
