package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// A flag that a command doesn't use is an error, since the person has meant something by it. The parser refuses unknown flags. This file
// refuses the global flags where they mean nothing, and those that the command's other flags make useless.

// authorCommands record the author of their changes, and take --author. Each is listed under its first name; see [firstName].
var authorCommands = []string{
	"alert silence", "alert test", "alert unsilence", "apply", "dashboard", "delete", "deploy", "diff", "drain", "edit", "fork",
	"job cancel", "job run", "machine balance", "machine demote", "machine drain", "machine label", "machine remove", "machine resume",
	"maintenance", "plan", "restart", "rm", "roll", "rollback", "run", "scale", "secret generate", "secret import", "secret rm",
	"secret rotate", "secret set", "secret unset", "start", "stop", "switch", "uncordon", "undelete", "update", "upgrade", "upgrade finish",
	"upgrade pause", "volume accept", "volume backup", "volume cancel", "volume move", "volume recover", "volume restore", "volume revoke",
	"volume rm", "whoami",
	"compose down", "compose restart", "compose run", "compose start", "compose stop", "compose up",
	"rollout pause", "rollout restart", "rollout undo", "service scale",
}

// offlineCommands call no peer, so they take no --on and no --socket. They take --lab, which the manual's alias adds to every command.
// A group stands for its subcommands.
var offlineCommands = []string{"config", "context", "demo-image", "lab", "sim", "version"}

// selectors choose a command's target. An empty one, as from a variable that is not set, would choose the default instead: the live
// volume, production, or the current cluster.
var selectors = []string{"as", "at", "lab", "machine", "on", "project", "socket", "to"}

// flagConflict says that a command doesn't use some flags if another is given, or with absent, if it is not.
type flagConflict struct {
	command string
	other   string
	absent  bool
	unused  []string
}

var flagConflicts = []flagConflict{
	{command: "analyze", other: "dot", unused: []string{"output"}},
	{command: "analyze", other: "plot", unused: []string{"output"}},
	{command: "compose up", other: "from-docker", unused: []string{"name"}},
	{command: "deploy", other: "from-docker", unused: []string{"name"}},
	{command: "diff", other: "lose", unused: []string{"env-file", "profile", "project", "prune", "without"}},
	{command: "doctor", other: "fix", absent: true, unused: []string{"yes"}},
	{command: "join", other: "replace", unused: []string{"name"}},
	{command: "plan", other: "lose", unused: []string{"env-file", "profile", "project", "prune", "without"}},
}

// firstName returns a command's words, with the group machine in place of its other names.
func firstName(cmd *cobra.Command) string {
	group, rest, _ := strings.Cut(nameOf(cmd), " ")
	if group == "node" || group == "machines" {
		return "machine " + rest
	}
	return nameOf(cmd)
}

// refuseUnusedFlags fails if the command that runs was given a flag that it would ignore.
func refuseUnusedFlags(cmd *cobra.Command) error {
	name, given := firstName(cmd), cmd.Flags().Changed
	if given("author") && !slices.Contains(authorCommands, name) {
		return fmt.Errorf("`%s` records no author; leave out --author", cmd.CommandPath())
	}

	for _, flag := range selectors {
		if given(flag) && cmd.Flag(flag).Value.String() == "" {
			return fmt.Errorf("--%s is empty; if that is a variable, set it, or else leave the flag out", flag)
		}
	}

	group, _, _ := strings.Cut(name, " ")
	for _, flag := range []string{"on", "socket"} {
		if given(flag) && slices.Contains(offlineCommands, group) {
			return fmt.Errorf("`%s` calls no peer; leave out --%s", cmd.CommandPath(), flag)
		}
	}

	for _, conflict := range flagConflicts {
		i := slices.IndexFunc(conflict.unused, given)
		switch {
		case conflict.command != name || i < 0:
		case conflict.absent && !given(conflict.other):
			return fmt.Errorf("--%s needs --%s", conflict.unused[i], conflict.other)
		case !conflict.absent && given(conflict.other) && !nameTheSame(cmd, conflict.unused[i], conflict.other):
			return fmt.Errorf("--%s has no effect with --%s; leave one of them out", conflict.unused[i], conflict.other)
		}
	}
	return nil
}

// nameTheSame reports whether two flags have the same text as their values, so that neither is ignored.
func nameTheSame(cmd *cobra.Command, one, other string) bool {
	a, b := cmd.Flag(one).Value, cmd.Flag(other).Value
	return a.Type() == "string" && a.String() == b.String()
}
