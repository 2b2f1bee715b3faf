package labs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/sim/lab"
)

// defaultLabDelay is the round trip between places, unless --delay sets another.
const defaultLabDelay = 40 * time.Millisecond

// addPlaces adds the flags for places to `lab up`.
func (f *labFlags) addPlaces(c *cobra.Command) {
	c.Flags().StringVar(&f.places, "places", "", "put the machines into a `LIST` of places on an internet, as in rented,home:2,cloud")
	c.Flags().Lookup("places").NoOptDefVal = lab.DefaultPlaces
	c.Flags().DurationVar(&f.delay, "delay", 0, fmt.Sprintf("round trip between places (default %s)", defaultLabDelay))
}

// placesArgs checks the flags of `lab up` against each other. The value of --places is optional, so without a "=" it
// arrives as an argument.
func (f *labFlags) placesArgs(c *cobra.Command, args []string) error {
	if f.places == lab.DefaultPlaces && len(args) == 1 {
		f.places, args = args[0], nil
	}
	if err := cobra.NoArgs(c, args); err != nil || f.places == "" {
		return err
	}

	if c.Flags().Changed("nodes") {
		return errors.New("--places sets the number of machines; leave --nodes out, and count them as in --places rented,home:2")
	}
	if c.Flags().Changed("wireguard") && !f.wireguard {
		return errors.New("pods cross places only in WireGuard tunnels; leave --wireguard=false out")
	}
	if !c.Flags().Changed("delay") {
		f.delay = defaultLabDelay
	}
	return nil
}

func (f *labFlags) forget() *cobra.Command {
	const short = "Make the router of machine N's home forget its mappings"
	return f.onMachine("forget N", short, cobra.ExactArgs(1), func(_ context.Context, l *lab.Lab, n int, _ []string) error {
		return l.Forget(n)
	})
}

func (f *labFlags) renumber() (c *cobra.Command) {
	const short = "Give the home of machine N another public address"
	return f.onMachine("renumber N", short, cobra.ExactArgs(1), func(_ context.Context, l *lab.Lab, n int, _ []string) error {
		public, err := l.Renumber(n)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "%s has the public address %s\n", l.Place(n), public)
		return err
	})
}

// runDelay is the process that `lab up` starts where the kernel can't delay packets.
func (f *labFlags) runDelay() *cobra.Command {
	c := f.simple(lab.DelayCommand, "", cobra.NoArgs, func(ctx context.Context, l *lab.Lab, _ []string) error { return l.RunDelay(ctx) })
	c.Hidden = true
	return c
}

// placeColumns returns the last columns of machine n in `lab status`. A lab without places has none.
func placeColumns(l *lab.Lab, n int) string {
	if l.Place(n) == "" {
		return ""
	}
	public, err := l.Public(n)
	if err != nil {
		return fmt.Sprintf("\t%s\t-", l.Place(n)) // the computer has rebooted since `lab up`
	}
	return fmt.Sprintf("\t%s\t%s", l.Place(n), public)
}
