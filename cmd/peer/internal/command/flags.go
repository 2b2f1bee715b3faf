package command

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// Duration is a flag value in the format of durations in specs.
type Duration struct{ To *time.Duration }

func (d Duration) String() string {
	if d.To == nil {
		return ""
	}
	return api.FormatDuration(*d.To)
}

// Set parses the value of the flag.
func (d Duration) Set(s string) (err error) {
	*d.To, err = terminal.ParseDuration(s)
	return err
}

// Type returns the name of the value in the help text.
func (d Duration) Type() string { return "duration" }

// AtMost fails if the duration isn't positive or exceeds most. A most of 0 means no limit.
func (d Duration) AtMost(flag string, most time.Duration) error {
	switch {
	case *d.To <= 0:
		return fmt.Errorf("%s %s: the value must be greater than 0", flag, d)
	case most > 0 && *d.To > most:
		return fmt.Errorf("%s %s: the maximum is %s", flag, d, api.FormatDuration(most))
	}
	return nil
}

// Error messages of pflag. A test checks that they still match.
var (
	flagMissing = regexp.MustCompile(`^unknown (?:shorthand )?flag: (?:'(.)' in -.*|(--\S+))$`)
	digits      = regexp.MustCompile(`^[1-9]\d*$`)
	flagWrong   = regexp.MustCompile(`^invalid argument "(.*)" for "(?:-., )?(--\S+)" flag: (.*)$`)
)

const keepsVolumes = "it keeps the volumes; `peer volume ls` lists them, and `peer volume rm PROJECT/NAME` deletes one"

// flagHabits says what to use here in place of flags that other tools have. A key may begin with a command or its group.
var flagHabits = map[string]string{
	"compose -p":             "write -n PROJECT",
	"compose --project-name": "write -n PROJECT",

	"up -p":          "write -n PROJECT",
	"down -p":        "write -n PROJECT",
	"down -v":        keepsVolumes,
	"down --volumes": keepsVolumes,
	"ps -f":          "write -n PROJECT for the pods of one project",
	"--all":          "name the objects, or a file with -f",
	"--as":           "write --author NAME for the author of a change",
	"--dry-run":      "it can't tell its result beforehand, so nothing was done",
	"--force":        "there is no force; `peer why OBJ` shows what blocks it, and `peer switch OBJ TARGET --skip STEP` skips that step",
	"--grace-period": "set spec.stop.grace of the pod",
	"--kubeconfig":   "write --on NAME or --on ssh://USER@HOST; see `peer context`",
	"--host":         "write --on NAME or --on ssh://USER@HOST; see `peer context`",
	"run --rm":       "use `peer run --restart never` to run a pod once, and `peer delete OBJ` to remove it",
	"run --volume":   "define volumes in a file (see `peer explain pod.spec.volumes`), and run `peer apply -f FILE`",
	"run --network":  "all pods are on one network",
}

// flagHabit returns the advice of the command for a flag, or else that of its group, or else the general one. It may be "".
func flagHabit(cmd *cobra.Command, flag string) string {
	for ; cmd != nil; cmd = cmd.Parent() {
		if instead := flagHabits[cmd.Name()+" "+flag]; instead != "" {
			return instead
		}
	}
	return flagHabits[flag]
}

// FlagError rewrites an error of pflag in Starling's words, with a remedy.
func FlagError(cmd *cobra.Command, err error) error {
	if m := flagMissing.FindStringSubmatch(err.Error()); m != nil {
		flag := m[2]
		if m[1] != "" {
			flag = "-" + m[1]
		}
		name, _, _ := strings.Cut(flag, "=")
		if instead := flagHabit(cmd, name); instead != "" {
			return fmt.Errorf("`%s` has no flag %s: %s", cmd.CommandPath(), name, instead)
		}
		return fmt.Errorf("`%s` has no flag %s; see `%s --help`", cmd.CommandPath(), name, cmd.CommandPath())
	}
	if m := flagWrong.FindStringSubmatch(err.Error()); m != nil {
		why := m[3]
		if strings.HasSuffix(why, " integer") && digits.MatchString(m[1]) {
			why = "the number is too large"
		}
		return fmt.Errorf("%s %q: %s", m[2], m[1], strings.TrimPrefix(why, fmt.Sprintf("%q ", m[1])))
	}
	if rest, ok := strings.CutPrefix(err.Error(), "flag needs an argument: "); ok && cmd.Name() == "exec" {
		return fmt.Errorf("flag needs an argument: %s; if the flag belongs to the command in the container, put -- before that command: peer exec OBJ -- COMMAND", rest)
	}
	return err
}

// Group makes cmd a command that only has subcommands. An unknown subcommand is an error.
func Group(cmd *cobra.Command) *cobra.Command {
	cmd.DisableFlagsInUseLine = true
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		if instead := subcommandHabits[cmd.Name()+" "+args[0]]; instead != "" {
			return fmt.Errorf("unknown command `%s %s`; %s", cmd.CommandPath(), args[0], instead)
		}
		return fmt.Errorf("unknown command `%s %s`; the commands are %s", cmd.CommandPath(), args[0], strings.Join(subcommands(cmd), ", "))
	}
	cmd.Args = cobra.ArbitraryArgs
	return cmd
}

// HelpCommand replaces cobra's help command, which doesn't fail for unknown topics.
func HelpCommand() *cobra.Command {
	return &cobra.Command{
		Use: "help [COMMAND]", Short: "Help about any command",
		ValidArgsFunction: func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
			var words []string
			if at, _, err := cmd.Root().Find(args); err == nil {
				words = subcommands(at)
			}
			return startingWith(begun, words), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			at, rest, err := cmd.Root().Find(args)
			if err != nil || len(rest) > 0 {
				return errors.New("no help available for " + strings.Join(args, " ") + "; `peer help` lists the commands")
			}
			at.InitDefaultHelpFlag()
			return at.Help()
		},
	}
}

func subcommands(cmd *cobra.Command) (names []string) {
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	return names
}

// ParseLabels parses the values of --label.
func ParseLabels(list []string) (map[string]string, error) {
	labels := map[string]string{}
	for _, l := range list {
		key, value, ok := strings.Cut(l, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("--label %q: write KEY=VALUE", l)
		}
		if other, twice := labels[key]; twice && other != value {
			return nil, fmt.Errorf("--label: nothing has both %s=%s and %s; give one of them", key, other, l)
		}
		labels[key] = value
	}
	return labels, nil
}

// AddGroup adds commands under a heading of the help. The name is one word: scripts/release finds the headings by that.
func AddGroup(root *cobra.Command, name string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: name, Title: name + " commands:"})
	for _, cmd := range commands {
		cmd.GroupID = name
		root.AddCommand(cmd)
	}
}

// subcommandHabits is like otherwise, for subcommands.
var subcommandHabits = map[string]string{
	"secret create": "use `peer secret set SECRET NAME`, which creates the secret if necessary",
}
