package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
)

const demoteHelp = `Make a manager a member. A member runs pods, but can't change the cluster, vote, or reach into other machines.
Its pods stay, unless their namespace or their access needs a manager.
The machine must be reachable, since it signs its own demotion. To become a manager again, it must leave and join.

It must not have the root key. If a context reaches it over SSH, remove that context and add it again.

In the default network mode, a pod that leaves a member gets a new address, unless it goes to a manager and got its
address on one. A custom loop can attach to a member once it has declared the same steps on a manager.`

func machineDemoteCommand(c *command.Parts) *cobra.Command {
	var agreed bool
	cmd := &cobra.Command{
		Use: "demote NAME", Short: "Make a manager a member, permanently",
		Long:              demoteHelp,
		Example:           "  peer machine demote m4",
		Args:              command.ExactArgs(1, "one machine"),
		ValidArgsFunction: c.Complete.Machine,
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.TrimPrefix(args[0], "machine/")
			warning := fmt.Sprintf("As a manager, %s has had the values of all secrets. Change those that it must not know.\n", name)
			if !agreed && c.Term.HasTerminal() && !involvesMember(cmd.Context(), c, name) {
				c.Term.Note(warning + "Its pods and volumes move if their namespace or their access needs a manager.\n")
				if !c.Term.Confirm(cmd.Context(), "Make "+name+" a member permanently?") {
					return &exit.Status{Code: exit.Error, Err: errors.New("nothing was changed")}
				}
				warning = ""
			}

			done, err := c.Conn.Peer().DemoteMachine(cmd.Context(), &apiv1.DemoteMachineRequest{Name: name, Author: c.Conn.Author()})
			if err != nil {
				return err
			}
			c.Term.Print("machine/" + name + " demoted\n")
			for _, line := range done.GetWarnings() {
				c.Term.Say("warning: %s", line)
			}
			c.Term.Note(warning)
			c.Term.View(done.GetView())
			return nil
		},
	}
	cmd.Flags().BoolVarP(&agreed, "yes", "y", false, "don't ask. Without a terminal, the command never does")
	return cmd
}

// involvesMember reports whether a machine, or the one that answers, has the rank member. The peer then refuses a demotion.
func involvesMember(ctx context.Context, c *command.Parts, name string) bool {
	list, _ := c.Conn.Peer().Machines(ctx, &apiv1.MachinesRequest{}) // the demotion itself reports an error
	return slices.ContainsFunc(list.GetMachines(), func(m *apiv1.MachineInfo) bool {
		return m.GetRank() == apiv1.RankMember && (m.GetName() == name || m.GetSelf())
	})
}
