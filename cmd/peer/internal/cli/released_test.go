package cli

import (
	"fmt"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"starling.dev/starling/internal/compat"
)

func TestReleasedCommandsStay(t *testing.T) {
	facts := commandFacts(rootCommand(quiet(func(string) string { return "" })))

	exitCodes := map[string]int{
		"ok": exitOK, "error": exitError, "difference": exitDifference, "progressing": exitProgressing, "blocked": exitBlocked,
		"failed": exitFailed, "unable": exitUnable, "timed out": exitTimedOut, "not runnable": exitNotRunnable,
		"no command": exitNoCommand, "interrupted": exitInterrupted,
	}
	for meaning, code := range exitCodes {
		facts = append(facts, fmt.Sprintf("exit code %d: %s", code, meaning))
	}
	compat.Hold(t, "../../../../internal/compat/testdata", "commands.txt", facts)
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
