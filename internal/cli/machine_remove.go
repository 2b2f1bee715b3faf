package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/volumes"
)

func machineRemoveCommand(c *cli) *cobra.Command {
	var reason string
	var agreed bool
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Remove a machine permanently",
		Long: "Revoke a machine's key. The cluster ignores the machine from now on, and its pods run elsewhere. Pods that have\n" +
			"volumes there wait for their data. To come back, the machine must join again. If it still runs, drain it first.\n" +
			"A new machine with the same name gets its labels and settings, unless you run `peer delete machine/NAME`.",
		Example:           "  peer machine remove m3 --reason 'its disk died'",
		Args:              exactArgs(1, "one machine"),
		ValidArgsFunction: c.complete.machine,
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.TrimPrefix(args[0], "machine/")
			if name == "" {
				return errors.New("the machine's name is empty")
			}
			homes, _ := volumes.HomesOn(cmd.Context(), c.conn.peer(), name) // only for the warnings
			secrets := rotationAdvice(cmd.Context(), c, name)
			if !agreed && c.term.hasTerminal() && mayManage(cmd.Context(), c) {
				if err := askToRemove(cmd.Context(), c, name, homes, secrets); err != nil {
					return err
				}
				secrets = ""
			}

			req := &apiv1.RemoveMachineRequest{Name: name, Reason: reason, Author: c.conn.author()}
			done, err := c.conn.peer().RemoveMachine(cmd.Context(), req)
			if err != nil {
				return err
			}
			c.term.print("machine/" + name + " removed\n")
			for _, key := range homes {
				c.term.say("warning: the data of %s is on %s; see `peer why %[1]s`", key, name)
			}
			c.term.note(secrets)
			c.term.view(done.GetView())
			return nil
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "the reason, which the machine's log and peer why show")
	cmd.Flags().BoolVarP(&agreed, "yes", "y", false, "don't ask. Without a terminal, the command never does")
	return cmd
}

// rotationAdvice lists the secrets whose values a machine has, which are all. It returns "" if there are none.
func rotationAdvice(ctx context.Context, c *cli, machine string) string {
	got, _ := c.conn.peer().Get(ctx, &apiv1.GetRequest{Kind: "Secret"}) // the removal reports a peer that can't be reached
	var list strings.Builder
	for _, o := range got.GetObjects() {
		fmt.Fprintf(&list, "  %s\n", client.KeyOf(o.GetKey()))
	}
	if list.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("%s has the values of these secrets. If its disk may be in other hands, change them:\n%s", machine, &list)
}

// mayManage returns false if the peer is known to refuse the removal of a machine. The refusal then comes without a question.
func mayManage(ctx context.Context, c *cli) bool {
	got, err := c.conn.peer().Can(ctx, &apiv1.CanRequest{Right: "manage"})
	return err != nil || got.GetAllowed()
}

// askToRemove lists the machine's volumes and secrets, and returns an error unless the person agrees.
func askToRemove(ctx context.Context, c *cli, machine string, homes []api.Key, secrets string) error {
	all, err := c.conn.peer().Machines(ctx, &apiv1.MachinesRequest{})
	if err != nil || !slices.ContainsFunc(all.GetMachines(), func(m *apiv1.MachineInfo) bool { return m.GetName() == machine }) {
		return err // the removal refuses an unknown name
	}

	for _, key := range homes {
		c.term.say("The data of %s is on %s.", key, machine)
	}
	c.term.note(secrets)
	if !c.term.confirm(ctx, "Remove "+machine+" permanently?") {
		return &exitStatus{exitError, errors.New("nothing was changed")}
	}
	return nil
}
