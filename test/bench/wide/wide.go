package wide

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/test/bench/report"
)

// Options holds the settings of [Run].
type Options struct {
	// Rounds is how often a probe runs at each size.
	Rounds int
	// Program is the path of the build to measure. Empty means a build of this tree.
	Program string
	// Before is the path of another build, which is measured too. Optional.
	Before string
	// Only is a regular expression that selects probes by their names, "SCENE: LINE". Empty selects all.
	Only string
	// Seed determines the inputs.
	Seed uint64
}

// Run measures the selected probes, and writes a table for each build to out. It returns the verdicts about the main one.
func Run(ctx context.Context, o Options, out io.Writer) ([]report.Row, error) {
	selected, err := selectScenes(o.Only)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "wide-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	program, app := o.Program, filepath.Join(dir, "app")
	if program == "" {
		program = filepath.Join(dir, "peer")
		if printed, err := exec.CommandContext(ctx, "make", "--silent", "build", "PROGRAM="+program).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("build the program: %w: %s", err, printed)
		}
	}
	if err := testimage.Compile(ctx, ".", "./test/bench/wide/app", app); err != nil {
		return nil, err
	}

	var now, before table
	for _, s := range selected {
		now = append(now, s.measure(ctx, stageConfig{o, program, app})...)
		if o.Before != "" {
			before = append(before, s.measure(ctx, stageConfig{o, o.Before, app})...)
		}
	}

	if o.Before != "" {
		err = before.print(out, "before")
	}
	return now.verdicts(), errors.Join(err, now.print(out, "this build"), ctx.Err())
}

// selectScenes returns the scenes that have a probe whose name matches a pattern, with only those probes.
func selectScenes(pattern string) (selected []scene, err error) {
	only, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("read -only: %w", err)
	}

	for _, s := range scenes() {
		s.probes = slices.DeleteFunc(s.probes, func(p probe) bool { return !only.MatchString(s.nameOf(p)) })
		if len(s.probes) > 0 {
			selected = append(selected, s)
		}
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("no probe matches %q; test/bench/wide/scenes.go lists them", pattern)
	}
	return selected, nil
}

// measure returns a row for each probe of the scene. A failure is part of its row, so that it costs no other results.
func (s scene) measure(ctx context.Context, cfg stageConfig) table {
	rows := make(table, len(s.probes))
	for i, p := range s.probes {
		rows[i] = row{name: s.nameOf(p), limit: p.limit()}
	}

	for step, size := range []int{s.size, 10 * s.size} {
		fmt.Fprintf(os.Stderr, "  %s: %d %s\n", s.name, size, s.unit)
		err := withStage(ctx, cfg, s, size, func(st *stage) {
			for i, p := range s.probes {
				cost, plain, err := st.measure(ctx, p)
				rows[i].costs[step], rows[i].plain[step] = cost, plain
				rows[i].fail(err)
			}
		})
		for i := range rows {
			rows[i].fail(err)
		}
	}
	return rows
}
