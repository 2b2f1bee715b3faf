package outages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"starling.dev/starling/test/bench/report"
)

// Measure builds bin/peer, and runs an event in a new shop. before is the path of another build that is measured too, or "".
func Measure(ctx context.Context, e Event, before string) ([]report.Row, error) {
	if err := run(exec.CommandContext(ctx, "make", "--silent", "build")); err != nil {
		return nil, err
	}
	r, err := runAlone(ctx, e, "bin/peer")
	if err != nil {
		return nil, err
	}

	row := report.Row{What: e.Name, Target: e.Target.String(), Measured: r.String()}
	if row.Target != "" {
		row.Ratio = "met"
	}
	fmt.Fprintln(os.Stderr, " ", r)
	for _, miss := range e.Target.Misses(r) {
		row.Ratio = "MISSED"
		fmt.Fprintln(os.Stderr, " ", miss)
	}
	if before == "" {
		return []report.Row{row}, nil
	}

	r, err = runAlone(ctx, e, before)
	if err != nil {
		return []report.Row{row}, fmt.Errorf("with %s: %w", before, err)
	}
	return []report.Row{row, {What: e.Name + ", before", Measured: r.String()}}, nil
}

func runAlone(ctx context.Context, e Event, program string) (Result, error) {
	program, err := filepath.Abs(program)
	if err != nil {
		return Result{}, err
	}
	s, err := Open(ctx, Config{Program: program, Lab: fmt.Sprint("out", os.Getpid()), Layout: e.Layout})
	if err != nil {
		return Result{}, err
	}

	r, err := s.Run(ctx, e)
	return r, errors.Join(err, s.Close())
}
