package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
)

// namingCommands take the names of objects, or files of them. They have -n. A group stands for its subcommands.
var namingCommands = []string{
	"alert", "analyze", "apply", "can", "cp", "delete", "deploy", "diff", "edit", "exec", "forward", "job", "logs", "plan",
	"port-forward", "restart", "rm", "roll", "rollback", "run", "scale", "secret", "start", "stop", "switch", "undelete", "update",
	"volume", "wait", "compose", "container", "maintenance", "rollout", "service",
}

// listingCommands cover many objects unless one is named. They have -n and -A.
var listingCommands = []string{
	"alert ls", "apps", "describe", "events", "get", "history", "inspect", "job ls", "ps", "secret ls", "stats", "status", "top",
	"volume ls", "why", "container ls", "ls", "service ls",
}

// lenientCommands accept any value for -n, as their first release did.
var lenientCommands = []string{"get", "inspect", "ps", "run"}

// nameOf returns a command's words, without the program's name.
func nameOf(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// isGroup reports whether a command only has subcommands.
func isGroup(cmd *cobra.Command) bool { return cmd.HasSubCommands() && cmd.Use == cmd.Name() }

// takesNamespace reports whether the -n of a command says where its objects are.
func takesNamespace(cmd *cobra.Command) bool {
	if isGroup(cmd) {
		return false
	}
	inGroup := isGroup(cmd.Parent()) && slices.Contains(namingCommands, nameOf(cmd.Parent()))
	return inGroup || slices.Contains(namingCommands, nameOf(cmd)) || slices.Contains(listingCommands, nameOf(cmd))
}

// addNamespaceFlags adds -n and -A to the commands below parent.
func addNamespaceFlags(keys *command.Resolver, parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		if takesNamespace(cmd) {
			keys.AddNamespaceFlag(cmd)
		}
		if slices.Contains(listingCommands, nameOf(cmd)) {
			keys.AddAllNamespacesFlag(cmd)
		}
		addNamespaceFlags(keys, cmd)
	}
}

// checkNamespaceFlags checks -n and -A of the command that runs.
func checkNamespaceFlags(keys *command.Resolver, cmd *cobra.Command) error {
	given := keys.GivenNamespace()
	_, notNumber := strconv.Atoi(given)
	switch {
	case !cmd.Flags().Changed("namespace") || !takesNamespace(cmd):
		return nil
	case cmd.Flags().Changed("all-namespaces"):
		return errors.New("-n selects one namespace, and -A all; give one of them")
	case slices.Contains(lenientCommands, nameOf(cmd)):
		return nil
	case cmd.Name() == "logs" && notNumber == nil:
		return fmt.Errorf("-n names a namespace; write --tail %s for the last lines, or %[1]s/NAME for an app of that namespace", given)
	}
	return command.CheckNamespace("-n", given)
}
