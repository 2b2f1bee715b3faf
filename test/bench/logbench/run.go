package logbench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"

	"starling.dev/starling/test/bench/report"
)

// Sizes parses a comma-separated list of numbers of objects.
func Sizes(text string) ([]int, error) {
	var sizes []int
	for part := range strings.SplitSeq(text, ",") {
		n, err := strconv.Atoi(part)
		if err != nil || n < 0 {
			return nil, fmt.Errorf("%q is no number of objects", part)
		}
		sizes = append(sizes, n)
	}
	return sizes, nil
}

// bench is one run of measurements.
type bench struct {
	dir    string
	logger *slog.Logger
	rows   []report.Row
}

func (b *bench) row(what, target, measured, ratio string) {
	b.rows = append(b.rows, report.Row{What: what, Target: target, Measured: measured, Ratio: ratio})
	fmt.Fprintf(os.Stderr, "  %s: %s (target %s, ratio %s)\n", what, measured, target, ratio)
}

// Writes, Reads, Bytes and Healing each run one measurement.
func Writes(ctx context.Context) ([]report.Row, error)  { return run(ctx, (*bench).writes) }
func Reads(ctx context.Context) ([]report.Row, error)   { return run(ctx, (*bench).reads) }
func Bytes(ctx context.Context) ([]report.Row, error)   { return run(ctx, (*bench).bytes) }
func Healing(ctx context.Context) ([]report.Row, error) { return run(ctx, (*bench).healing) }

// RunSizes measures memory and restart time for each number of objects.
func RunSizes(ctx context.Context, objects []int) ([]report.Row, error) {
	return run(ctx, func(b *bench, ctx context.Context) (err error) {
		for _, n := range objects {
			err = errors.Join(err, b.size(ctx, n))
		}
		return err
	})
}

func run(ctx context.Context, part func(*bench, context.Context) error) ([]report.Row, error) {
	dir, err := os.MkdirTemp("", "starling-bench-")
	if err != nil {
		return nil, fmt.Errorf("make a directory to measure in: %w", err)
	}
	defer os.RemoveAll(dir)
	b := &bench{dir: dir, logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))}
	err = part(b, ctx)
	return b.rows, err
}
