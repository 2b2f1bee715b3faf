package command

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// plainSwitch hides that a flag is a switch from pflag's help, which would write [=true|false] after each one.
type plainSwitch struct{ pflag.Value }

// ShortenSwitches makes the help of a command show its switches by their names alone.
func ShortenSwitches(cmd *cobra.Command) {
	shorten := func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = plainSwitch{f.Value}
		}
	}
	cmd.LocalFlags().VisitAll(shorten)
	cmd.InheritedFlags().VisitAll(shorten)
}

// Usage returns cobra's function that prints the usage of a command, with short switches.
func Usage() func(*cobra.Command) error {
	usage := new(cobra.Command).UsageFunc()
	return func(cmd *cobra.Command) error {
		ShortenSwitches(cmd)
		return usage(cmd)
	}
}
