package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"starling.dev/starling/internal/syncs"
)

// options are the flags.
type options struct {
	program, lab string
	length       time.Duration
	schedule     []step
	keep         bool
	short        bool
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "storm:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	var o options
	flag.StringVar(&o.program, "peer", "bin/peer", "the program")
	flag.StringVar(&o.lab, "lab", "storm", "the name of the lab")
	flag.DurationVar(&o.length, "for", 20*time.Minute, "how long rounds begin, for each seed")
	flag.BoolVar(&o.keep, "keep", false, "leave the last lab running")
	flag.BoolVar(&o.short, "short", false, "give a grace of 1s to a database with failover, which shortens its lease, and to a single replica")
	seeds := flag.String("seeds", "1,2,3", "the seeds, each of which gets a new lab")
	flag.Func("schedule", "a file with the steps to run, in place of those of the seeds", func(path string) error {
		text, err := os.ReadFile(path)
		if err == nil {
			o.schedule, err = parseSchedule(string(text))
		}
		if err == nil && len(o.schedule) == 0 {
			return errors.New("it has no steps")
		}
		return err
	})
	flag.Parse()

	if os.Geteuid() != 0 {
		return errors.New("a lab makes network namespaces; run this as root")
	}
	if o.program, err = filepath.Abs(o.program); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	var failures []error
	for text := range strings.SplitSeq(*seeds, ",") {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return fmt.Errorf("%q is no seed; write numbers with commas between them", text)
		}
		if ctx.Err() == nil {
			failures = append(failures, runSeed(ctx, o, seed))
		}
	}
	return errors.Join(append(failures, ctx.Err())...)
}

// runSeed runs rounds in a new lab.
func runSeed(ctx context.Context, o options, seed uint64) (err error) {
	evidence, err := os.MkdirTemp("", "storm-")
	if err != nil {
		return err
	}
	s, closeStorm, err := open(ctx, o, seed, evidence)
	defer func() { err = errors.Join(err, closeStorm()) }()
	if err != nil {
		return err
	}

	j, began := &judge{storm: s, growth: growth{}}, time.Now()
	rounds, atRest := 0, j.round(ctx, 0, began)
	ctx, stopVisitors := context.WithCancel(ctx)
	defer stopVisitors()
	s.watch(ctx)

	for atRest && o.goesOn(rounds, time.Since(began)) {
		rounds++
		start := time.Now()
		s.play(ctx, o.steps(seed, rounds))
		atRest = j.round(ctx, rounds, start)
	}
	if atRest && len(j.suspects) > 0 && syncs.After(ctx, roundLength) {
		j.round(ctx, rounds, time.Now())
	}
	s.keepEvidence(evidence)

	s.report.say("%d runs of the job have succeeded; the exit codes: %s", len(s.successes.names()), countExits(s.exits.all()))
	total := s.visitors.total
	s.report.say("seed %d: %d rounds in %s; of %d requests, %d have failed, and nothing would have excused %d; the evidence is in %s",
		seed, rounds, time.Since(began).Round(time.Minute), total.sent, total.failed, total.inexcusable, evidence)
	if n := s.report.broken(); n > 0 {
		return fmt.Errorf("seed %d has broken %d promises", seed, n)
	}
	return nil
}

// goesOn reports whether another round follows.
func (o options) goesOn(rounds int, elapsed time.Duration) bool {
	if o.schedule != nil {
		return slices.ContainsFunc(o.schedule, func(s step) bool { return s.round > rounds })
	}
	return elapsed < o.length
}

func (o options) steps(seed uint64, round int) []step {
	if o.schedule != nil {
		return slices.DeleteFunc(slices.Clone(o.schedule), func(s step) bool { return s.round != round })
	}
	return draw(seed, round)
}
