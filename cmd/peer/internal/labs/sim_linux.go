package labs

import (
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/sim"
)

// SimCommand runs simulations of faults in virtual time.
func SimCommand(c *command.Parts) *cobra.Command {
	var cfg sim.Config
	var seeds uint64
	var trace bool
	cmd := &cobra.Command{
		Use: "sim", Short: "Simulate a cluster under faults",
		Long: "Run this program's peers in virtual time, with simulated networks, disks, machines and people, and\n" +
			"check the cluster's guarantees after each step. The same seed always gives the same run.",
		Example: "  peer sim --seed 7 --peers 5 --for 1m --trace\n  peer sim --seeds 100",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if trace {
				cfg.Trace = c.Term.Out
			}
			ended := make(chan error, 1) // buffered, because an interrupted command doesn't receive it
			go func() { ended <- simulate(c, cfg, seeds) }()
			select {
			case err := <-ended:
				return err
			case <-cmd.Context().Done():
				return cmd.Context().Err()
			}
		},
	}
	flags := cmd.Flags()
	flags.Uint64Var(&cfg.Seed, "seed", 1, "the seed, which determines everything that happens")
	flags.Uint64Var(&seeds, "seeds", 1, "the number of seeds to run, beginning with --seed")
	flags.IntVar(&cfg.Peers, "peers", 5, "the initial number of machines")
	flags.IntVar(&cfg.MaxPeers, "max-peers", sim.MaxPeers, "the limit for --peers; a larger cluster can take hours and many gigabytes")
	cfg.Duration = time.Minute
	flags.Var(command.Duration{To: &cfg.Duration}, "for", "how long faults last, in virtual time")
	flags.BoolVar(&cfg.Calm, "calm", false, "run without faults")
	flags.BoolVar(&cfg.Volumes, "volumes", false, "run only pods with volumes")
	flags.BoolVar(&cfg.Sync, "sync", false, "run only a pod with synchronous volumes")
	flags.BoolVar(&cfg.Members, "members", false, "give some machines the rank member, and let thieves use their keys")
	flags.BoolVar(&cfg.Maintenance, "maintenance", false, "drain and reboot machines, under a deployment and a database")
	flags.BoolVar(&trace, "trace", false, "print all events")
	return cmd
}

// simGC lets the heap grow to several times the size of live objects. These take only a few megabytes, so the
// default would collect all the time.
const simGC = 800

// simulate runs seeds one after the other, and stops at the first violation.
func simulate(c *command.Parts, cfg sim.Config, seeds uint64) error {
	debug.SetGCPercent(simGC)
	for ; seeds > 0; seeds-- {
		begin := c.Clock.Now()
		r, err := sim.Run(cfg)
		if err != nil {
			return explainViolation(err)
		}
		took := c.Clock.Now().Sub(begin)
		c.Term.Print(fmt.Sprintf("seed %d: %d events (%.0f/s), %v of virtual time in %v, at rest after %v, trace %s\n",
			cfg.Seed, r.Figures.Events, float64(r.Figures.Events)/took.Seconds(), r.Virtual, took.Round(time.Millisecond), r.Settled, r.TraceHash))
		if seeds == 1 {
			for _, what := range slices.Sorted(maps.Keys(r.Figures.Sometimes)) {
				c.Term.Print(fmt.Sprintf("%8d  %s\n", r.Figures.Sometimes[what], what))
			}
		}
		cfg.Seed++
	}
	return nil
}

// explainViolation adds the latest events to the error.
func explainViolation(err error) error {
	var v *sim.Violation
	if errors.As(err, &v) {
		return fmt.Errorf("%s\n%w", strings.Join(v.Trace, "\n"), err)
	}
	return err
}
