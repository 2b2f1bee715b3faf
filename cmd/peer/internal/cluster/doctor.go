package cluster

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/lifecycle/finding"
)

const doctorHelp = `Check this machine for problems that affect the cluster, such as firewall rules and kernel settings. The exit code
is 1 if there are any. With --fix, show the commands that open the firewall, and run them if you agree.

It also names the objects whose history has a credential in clear text, until that is changed. They don't count for
the exit code.

Beside the cluster's ports, a firewall must accept ICMPv6, and DNS on the links slp*. It must forward the traffic of
slp*, slnat64 and published ports. Carried tunnels need established connections on the loopback link, which is not
checked.

Rules for iptables last only with netfilter-persistent, and you must save those of iptables-legacy yourself. With
firewalld, --fix changes nothing if the runtime and permanent settings differ.`

// DoctorCommand returns `peer doctor`.
func DoctorCommand(c *command.Parts) *cobra.Command {
	var output string
	var fix, yes bool
	cmd := &cobra.Command{
		Use: "doctor", Short: "Check this machine for problems that affect the cluster",
		Long:    doctorHelp,
		Example: "  peer doctor\n  peer doctor --fix",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			if _, on, _ := c.Conn.Context(); fix && (c.Conn.Lab != "" || len(on.Hosts) > 0 || on.Login != "") {
				return errors.New("--fix changes the computer on which it runs; log in to the machine, and run `peer doctor --fix` there")
			}
			got, err := examine(ctx, c)
			if err == nil && fix {
				got, err = runFixes(ctx, c, got, yes)
			}
			if err != nil {
				return err
			}
			if err := c.Term.Show(got, output, c.Term.Style().Findings(got)); err != nil {
				return err
			}
			if !fix && len(client.Fixes(got)) > 0 {
				c.Term.Say("`peer doctor --fix` on %s opens the firewall", got.GetView().GetMachine())
			}
			if slices.ContainsFunc(got.GetFindings(), isProblem) {
				return &exit.Status{Code: exit.Error}
			}
			return nil
		},
	}
	terminal.OutputFlag(cmd, &output)
	cmd.Flags().BoolVar(&fix, "fix", false, "open the firewall, after asking")
	cmd.Flags().BoolVar(&yes, "yes", false, "with --fix: don't ask")
	return cmd
}

func isProblem(f *apiv1.Finding) bool {
	typed := finding.Finding{Figures: f.GetFigures()}
	typed.DecodeFigures()
	return !typed.Advice
}

// examine returns the findings of the peer, or those about this machine if no peer runs here.
func examine(ctx context.Context, c *command.Parts) (*apiv1.DoctorResponse, error) {
	got, err := c.Conn.Peer().Doctor(ctx, &apiv1.DoctorRequest{})
	if none := (*client.NoPeerError)(nil); errors.As(err, &none) && none.Socket != "" && c.Conn.Lab == "" {
		found, failed := c.Computer.Examine(ctx)
		if errors.Is(failed, errors.ErrUnsupported) {
			return nil, err
		}
		c.Term.Say("no peer is running here, so only the machine itself was checked")
		return found, failed
	}
	return got, err
}

// runFixes runs the findings' commands if the person agrees, and returns the findings that remain.
func runFixes(ctx context.Context, c *command.Parts, got *apiv1.DoctorResponse, agreed bool) (*apiv1.DoctorResponse, error) {
	commands := client.Fixes(got)
	if len(commands) == 0 {
		return got, nil
	}
	for _, f := range got.GetFindings() {
		if f.GetFix() != "" {
			c.Term.Say("%s: %s", f.GetWhat(), f.GetRule())
		}
	}
	c.Term.Say("\n  %s\n", strings.Join(commands, "\n  "))
	if !agreed && !c.Term.Confirm(ctx, "Run these commands?") {
		return nil, &exit.Status{Code: exit.Error, Err: errors.New("nothing was changed")}
	}

	for _, line := range commands {
		if out, err := exec.CommandContext(ctx, "sh", "-c", line).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("`%s` failed: %w\n%s", line, err, out)
		}
	}
	return examine(ctx, c)
}
