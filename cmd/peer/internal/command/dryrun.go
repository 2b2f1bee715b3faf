package command

import (
	"context"
	"errors"
	"strconv"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/deploy"
)

// dryRun is the value of --dry-run. It also takes the words of kubectl.
type dryRun bool

func (d *dryRun) String() string { return strconv.FormatBool(bool(*d)) }

// Type makes the help show the flag without a value.
func (d *dryRun) Type() string { return "bool" }

// IsBoolFlag makes the help leave out the default.
func (d *dryRun) IsBoolFlag() bool { return true }

// Set parses the value of the flag.
func (d *dryRun) Set(s string) error {
	switch s {
	case "true", "client", "server":
		*d = true
	case "false", "none":
		*d = false
	default:
		return errors.New("write --dry-run without a value")
	}
	return nil
}

// AddDryRunFlag gives --dry-run to a command that writes only through [Parts.Change], or that checks [Parts.DryRun].
func (c *Parts) AddDryRunFlag(cmd *cobra.Command) {
	cmd.Flags().VarPF(&c.dryRun, "dry-run", "", "only show what would change").NoOptDefVal = "true"
}

// DryRunNote ends the output of a dry run.
const DryRunNote = "This was a dry run; nothing was changed."

// DryRun reports whether the command must not change anything.
func (c *Parts) DryRun() bool { return bool(c.dryRun) }

// Plan prints the plan of a change set, as text or in an output format.
func (c *Parts) Plan(ctx context.Context, req *apiv1.ApplyRequest, output string) (*apiv1.PlanResponse, error) {
	plan, err := deploy.PlanChecked(ctx, c.Conn.Peer(), req)
	if err == nil {
		err = c.revealPlan(ctx, req, plan)
	}
	if err != nil {
		return nil, err
	}

	c.Term.Warn(plan.GetWarnings())
	err = c.Term.Show(plan, output, c.Term.Style().Plan(plan))
	if c.dryRun {
		c.Term.Say(DryRunNote)
	}
	return plan, err
}
