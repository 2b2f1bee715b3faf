package durable

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestMeasureReportsAFailedWrite(t *testing.T) {
	broken := errors.New("broken")
	_, err := Measure(t.Context(), 2, time.Minute, func(context.Context, int) error { return broken })
	if !errors.Is(err, broken) {
		t.Fatalf("%v", err)
	}
}

func TestSummary(t *testing.T) {
	var latencies []time.Duration
	for i := range 100 {
		latencies = append(latencies, time.Duration(100-i)*time.Millisecond)
	}
	r := summarize([][]time.Duration{latencies[:30], latencies[30:]}, 2*time.Second)
	if r.Writes != 100 || r.PerSecond() != 50 || r.P50 != 51*time.Millisecond || r.P99 != 100*time.Millisecond {
		t.Fatalf("%+v", r)
	}
}
