package durable

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// Write makes one value durable for a client, and returns when it is acknowledged. Each client calls it from
// its own goroutine.
type Write func(ctx context.Context, client int) error

// Result is the result of one run of one side.
type Result struct {
	Writes  int
	Elapsed time.Duration
	P50     time.Duration
	P99     time.Duration
	CPU     time.Duration // for all writes, including the clients
}

// PerSecond returns the rate of acknowledged writes.
func (r Result) PerSecond() float64 { return float64(r.Writes) / r.Elapsed.Seconds() }

// CPUEach returns the CPU time per write.
func (r Result) CPUEach() time.Duration { return r.CPU / time.Duration(max(r.Writes, 1)) }

// String returns the result on one line.
func (r Result) String() string {
	return fmt.Sprintf("%8.0f/s  p50 %v  p99 %v  CPU %v each", r.PerSecond(),
		r.P50.Round(10*time.Microsecond), r.P99.Round(10*time.Microsecond), r.CPUEach().Round(100*time.Nanosecond))
}

// Measure runs write with a number of clients for a given time.
func Measure(ctx context.Context, clients int, lasting time.Duration, write Write) (Result, error) {
	if clients < 1 || lasting <= 0 {
		return Result{}, errors.New("measure needs at least one client and some time")
	}
	latencies := make([][]time.Duration, clients)
	group, ctx := errgroup.WithContext(ctx)
	start := time.Now()
	end := start.Add(lasting)
	for client := range clients {
		group.Go(func() (err error) {
			latencies[client], err = writeUntil(ctx, end, client, write)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return Result{}, err
	}
	return summarize(latencies, time.Since(start)), nil
}

func writeUntil(ctx context.Context, end time.Time, client int, write Write) ([]time.Duration, error) {
	var latencies []time.Duration
	for last := time.Now(); last.Before(end); {
		if err := write(ctx, client); err != nil {
			return nil, fmt.Errorf("client %d: write %d: %w", client, len(latencies)+1, err)
		}
		now := time.Now()
		latencies = append(latencies, now.Sub(last))
		last = now
	}
	return latencies, nil
}

func summarize(latencies [][]time.Duration, elapsed time.Duration) Result {
	all := slices.Concat(latencies...)
	slices.Sort(all)
	r := Result{Writes: len(all), Elapsed: elapsed}
	if len(all) > 0 {
		r.P50, r.P99 = all[len(all)/2], all[len(all)*99/100]
	}
	return r
}
