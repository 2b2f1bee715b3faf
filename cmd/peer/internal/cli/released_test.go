package cli

import (
	"fmt"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/test/compat"
)

func TestReleasedCommandsStay(t *testing.T) {
	facts := commandFacts(rootCommand(quiet(func(string) string { return "" })))

	exitCodes := map[string]int{
		"ok": exit.OK, "error": exit.Error, "difference": exit.Difference, "progressing": exit.Progressing, "blocked": exit.Blocked,
		"failed": exit.Failed, "unable": exit.Unable, "timed out": exit.TimedOut, "not runnable": exit.NotRunnable,
		"no command": exit.NoCommand, "interrupted": exit.Interrupted,
	}
	for meaning, code := range exitCodes {
		facts = append(facts, fmt.Sprintf("exit code %d: %s", code, meaning))
	}
	compat.Hold(t, "../../../../test/compat/testdata", "commands.txt", facts)
}

// commandFacts describes a command and all below it, also the hidden ones.
func commandFacts(cmd *cobra.Command) []string {
	path := cmd.CommandPath()
	var facts, required []string
	for _, alias := range cmd.Aliases {
		facts = append(facts, path+" alias "+alias)
	}

	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		facts = append(facts, fmt.Sprintf("%s --%s default=%q bare=%q", path, f.Name, f.DefValue, f.NoOptDefVal))
		if f.Shorthand != "" {
			facts = append(facts, fmt.Sprintf("%s --%s is -%s", path, f.Name, f.Shorthand))
		}
		if f.Annotations[cobra.BashCompOneRequiredFlag] != nil {
			required = append(required, f.Name)
		}
	})
	facts = append(facts, fmt.Sprintf("%s requires %v", path, required))

	for _, sub := range cmd.Commands() {
		facts = append(facts, commandFacts(sub)...)
	}
	return facts
}
