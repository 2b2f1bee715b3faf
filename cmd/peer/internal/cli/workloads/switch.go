package workloads

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds/job"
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
			key, err := c.Keys.OneObject(cmd.Context(), args[:1])
			if err != nil {
				return err
			}
			note := "cancel the switch"
			if !to.Cancel {
				to.Target, note = args[1], "switch to "+args[1]
			}
			if len(to.Skip) > 0 {
				note += ", skip " + strings.Join(to.Skip, ", ")
			}

			err = c.Change(cmd.Context(), note, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_SWITCH, Key: key, SwitchTo: to})
			if client.Is(err, api.SpecInvalid) && to.Target == api.TargetStopped && hasRuns(c.Keys.Known(cmd.Context()), key.GetKind()) {
				return api.Errorf(api.SpecInvalid, "%v. End a run with `peer job cancel`, or pause a schedule with manual: true", client.AsError(err))
			}
			if err == nil && to.Target == api.TargetStopped {
				stopped := client.KeyOf(key)
				c.Term.Say("%s stops, and keeps its spec and its volumes. Start it again with `peer switch %s ready`.", stopped, stopped)
			}
			return err
		},
	}
	cmd.Flags().StringArrayVar(&to.Skip, "skip", nil, "skip this `STEP` until the next switch; this is recorded (may be repeated)")
	cmd.Flags().StringVar(&to.Mode, "mode", "", "what to do if another switch is in progress: fail, replace or irreversible (default replace)")
	cmd.Flags().BoolVar(&to.Cancel, "cancel", false, "cancel the current switch")
	return cmd
}

// hasRuns reports whether the objects of a kind work in runs, as jobs do.
func hasRuns(all *api.Catalog, kind string) bool {
	_, ok := all.FieldOf(kind, job.FieldRun)
	return ok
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
