package workloads

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
)

// SwitchCommand returns `peer switch`.
func SwitchCommand(c *command.Parts) *cobra.Command {
	to := &apiv1.SwitchTo{}
	cmd := &cobra.Command{
		Use: "switch OBJ [TARGET]", Short: "Switch an object to another target",
		Long: `Switch an object to another target of its lifecycle. A stopped pod keeps its machine, its address and its
volumes. A stopped deployment has no pods; its volumes wait for them.
"deleted" is a target of every object.

If another switch is in progress, --mode decides what happens:

  fail          refuse this switch, unless it has the same target
  replace       replace the other switch (the default)
  irreversible  like replace, but only --cancel or a deletion can end this switch

--cancel ends the current switch, and the object returns to its last target. A deletion can't be
cancelled.`,
		Example:           "  peer switch web stopped --mode fail\n  peer switch web --cancel\n  peer switch web ready --skip audit:check",
		Args:              func(cmd *cobra.Command, args []string) error { return switchArgs(cmd, args, to.Cancel) },
		ValidArgsFunction: c.Complete.SwitchArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if !to.Cancel {
				to.Target = args[1]
			}
			if _, ok := c.Keys.Project(cmd.Context(), args[:1]); ok { // a Namespace has targets of its own
				return switchNamed(cmd.Context(), c, args[:1], to)
			}
			return switchObject(cmd.Context(), c, args[:1], to)
		},
	}
	switchFlags(c, cmd, to)
	c.AddYesFlag(cmd)
	return cmd
}

// StopCommand returns `peer stop`.
func StopCommand(c *command.Parts) *cobra.Command {
	return switchingTo(c, api.TargetStopped, &cobra.Command{
		Use: "stop OBJ|PROJECT", Short: "Stop an app or a project, and keep its specs and volumes",
		Long: "Stop a pod, a deployment, or all of them in a project. Their specs and volumes stay.\n" +
			"The schedule of a job is paused until `peer start`, and no run makes up for those times. A run that has begun\n" +
			"goes on, and `peer job run` still starts one.",
		Example: "  peer stop web\n  peer stop shop\n  peer stop shop/db",
	})
}

// StartCommand returns `peer start`.
func StartCommand(c *command.Parts) *cobra.Command {
	return switchingTo(c, api.TargetReady, &cobra.Command{
		Use: "start OBJ|PROJECT", Short: "Start a stopped app or project again",
		Example: "  peer start web\n  peer start shop",
	})
}

// switchingTo makes cmd a switch to a fixed target.
func switchingTo(c *command.Parts, target string, cmd *cobra.Command) *cobra.Command {
	to := &apiv1.SwitchTo{}
	cmd.Args, cmd.ValidArgsFunction = command.ObjectArgs(1, 1), c.Complete.Object
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !to.Cancel {
			to.Target = target
		}
		return switchNamed(cmd.Context(), c, args, to)
	}

	switchFlags(c, cmd, to)
	for _, name := range []string{"skip", "mode", "cancel"} { // `peer switch` explains them
		cmd.Flags().Lookup(name).Hidden = true
	}
	return cmd
}

func switchFlags(c *command.Parts, cmd *cobra.Command, to *apiv1.SwitchTo) {
	f := cmd.Flags()
	f.StringArrayVar(&to.Skip, "skip", nil, "skip this `STEP` until the next switch; this is recorded (may be repeated)")
	f.StringVar(&to.Mode, "mode", "", "what to do if another switch is in progress: fail, replace or irreversible (default replace)")
	f.BoolVar(&to.Cancel, "cancel", false, "cancel the current switch")
	c.AddDryRunFlag(cmd)
}

// switchNamed switches the project or the object that the arguments name.
func switchNamed(ctx context.Context, c *command.Parts, args []string, to *apiv1.SwitchTo) error {
	project, err := c.Keys.ProjectToChange(ctx, args)
	switch {
	case err != nil:
		return err
	case project != "":
		return switchProject(ctx, c, project, to)
	}
	return switchObject(ctx, c, args, to)
}

func switchObject(ctx context.Context, c *command.Parts, args []string, to *apiv1.SwitchTo) error {
	key, err := c.Keys.OneObject(ctx, args)
	if err != nil {
		return err
	}

	isPlain := len(to.Skip) == 0 && (to.Target == api.TargetStopped || to.Target == api.TargetReady)
	if isPlain && kinds.Catalog().Table(key.GetKind()).RunsToEnd {
		return switchSchedule(ctx, c, key, to.Target == api.TargetStopped)
	}

	note := "switch to " + to.Target
	if to.Cancel {
		note = "cancel the switch"
	}
	if len(to.Skip) > 0 {
		note += ", skip " + strings.Join(to.Skip, ", ")
	}

	err = c.Change(ctx, note, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_SWITCH, Key: key, SwitchTo: to})
	if err == nil && to.Target == api.TargetStopped && !c.DryRun() {
		c.Term.Say("%s stops, and keeps its spec and its volumes. Start it again with `peer start %[1]s`.", client.KeyOf(key))
	}
	return err
}

func switchArgs(cmd *cobra.Command, args []string, cancel bool) error {
	switch {
	case cancel && len(args) == 1, !cancel && len(args) == 2:
		return nil
	case cancel:
		return errors.New("--cancel takes no target: the object returns to its last one")
	}
	return fmt.Errorf("name an object and a target: %s", cmd.UseLine())
}
