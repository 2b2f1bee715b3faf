package cluster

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
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/volumes"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer/audit"
)

func machineRemoveCommand(c *command.Parts) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Remove a machine permanently",
		Long: "Revoke a machine's key. The cluster ignores the machine from now on, and its pods run elsewhere. Pods that have\n" +
			"volumes there wait for their data. To come back, the machine must join again. If it still runs, drain it first.\n" +
			"A new machine with the same name gets its labels and settings, unless you run `peer delete machine/NAME`.\n" +
			"A member can't join under a name that has labels.",
		Example:           "  peer machine remove m3 --reason 'its disk died'",
		Args:              command.ExactArgs(1, "one machine"),
		ValidArgsFunction: c.Complete.Machine,
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.TrimPrefix(args[0], "machine/")
			if name == "" {
				return errors.New("the machine's name is empty")
			}
			homes, _ := volumes.HomesOn(cmd.Context(), c.Conn.Peer(), name) // only for the warnings
			secrets := rotationAdvice(cmd.Context(), c, name)
			asks := !c.Agreed() && c.Term.HasTerminal() && mayManage(cmd.Context(), c)
			if sayUnmoved(cmd.Context(), c, name) && !c.Agreed() && !c.Term.HasTerminal() {
				sayHomes(c, name, homes)
				return errors.New("nothing was changed; to go on without a terminal, add --yes")
			}
			if asks {
				if err := askToRemove(cmd.Context(), c, name, homes, secrets); err != nil {
					return err
				}
				secrets = ""
			}

			req := &apiv1.RemoveMachineRequest{Name: name, Reason: reason, Author: c.Conn.Author()}
			var done *apiv1.RemoveMachineResponse
			err := c.WithConsent(cmd.Context(), func(confirmed bool) (err error) {
				req.Confirmed = asks || confirmed
				done, err = c.Conn.Peer().RemoveMachine(cmd.Context(), req)
				return err
			})
			if err != nil {
				return err
			}
			c.Term.Print("machine/" + name + " removed\n")
			for _, key := range homes {
				c.Term.Say("warning: the data of %s is on %s; see `peer why %[1]s`", key, name)
			}
			c.Term.Note(secrets)
			c.Term.View(done.GetView())
			return nil
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "the reason, which the machine's log and peer why show")
	c.AddYesFlag(cmd)
	cmd.Flag("yes").Usage = "don't ask. Without a terminal, a machine that runs and has the data or the history of volumes needs this"
	return cmd
}

// sayUnmoved names the data that only a running machine has, and that no drain moves. It reports whether there is any.
func sayUnmoved(ctx context.Context, c *command.Parts, machine string) (found bool) {
	left, _ := volumes.LeftBehind(ctx, c.Conn.Peer(), machine) // the removal reports a peer that can't be reached
	for _, d := range left {
		if d.GetRole() != string(record.Home) {
			c.Term.Say("%s will be cut off from %s/%s (%s)", client.KeyOf(d.GetKey()), machine, d.GetName(), d.GetRole())
			found = true
		}
	}
	for _, key := range volumes.HistoriesOn(ctx, c.Conn.Peer(), machine) {
		c.Term.Say("%s will be cut off from its timed snapshots on %s; see `peer volume history %[1]s`", key, machine)
		found = true
	}
	return found
}

// rotationAdvice lists the secrets whose values a machine may have. It returns "" if there are none.
func rotationAdvice(ctx context.Context, c *command.Parts, machine string) string {
	got, _ := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: "Secret"}) // the removal reports a peer that can't be reached
	withheld := withheldFrom(ctx, c, machine)
	var list strings.Builder
	omitted := 0
	for _, o := range got.GetObjects() {
		if key := client.KeyOf(o.GetKey()); slices.Contains(withheld, key.Namespace) {
			omitted++
		} else {
			fmt.Fprintf(&list, "  %s\n", key)
		}
	}

	var advice string
	if list.Len() > 0 {
		advice = fmt.Sprintf("%s has the values of these secrets. If its disk may be in other hands, change them:\n%s", machine, &list)
	}
	if omitted > 0 {
		advice += fmt.Sprintf("These namespaces rule %s out: %s. If an earlier rule or label allowed it, change their secrets too.\n",
			machine, strings.Join(withheld, ", "))
	}
	return advice
}

// withheldFrom returns the namespaces that rule out a machine, if it has always been a member. In doubt it returns none.
func withheldFrom(ctx context.Context, c *command.Parts, machine string) (namespaces []string) {
	all, _ := c.Conn.Peer().Machines(ctx, &apiv1.MachinesRequest{})
	i := slices.IndexFunc(all.GetMachines(), func(m *apiv1.MachineInfo) bool { return m.GetName() == machine && m.IsMember() })
	if i < 0 {
		return nil
	}

	history, err := c.Conn.Peer().History(ctx, &apiv1.HistoryRequest{Key: &apiv1.Key{Kind: "Machine", Name: machine}})
	if err != nil || slices.ContainsFunc(history.GetEntries(), func(e *apiv1.HistoryEntry) bool { return e.GetMessage() == audit.Demoted }) {
		return nil
	}

	got, _ := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: selector.NamespaceKind})
	for _, o := range got.GetObjects() {
		if s := selector.Read(client.KeyOf(o.GetKey()), o.GetFields()); !s.AllowsMemberWith(machine, all.GetMachines()[i].GetLabels()) {
			namespaces = append(namespaces, s.Key.Name)
		}
	}
	return namespaces
}

// mayManage returns false if the peer is known to refuse the removal of a machine. The refusal then comes without a question.
func mayManage(ctx context.Context, c *command.Parts) bool {
	got, err := c.Conn.Peer().Can(ctx, &apiv1.CanRequest{Right: "manage"})
	return err != nil || got.GetAllowed()
}

func sayHomes(c *command.Parts, machine string, homes []api.Key) {
	for _, key := range homes {
		c.Term.Say("The data of %s is on %s.", key, machine)
	}
}

// askToRemove lists the machine's volumes and secrets, and returns an error unless the person agrees.
func askToRemove(ctx context.Context, c *command.Parts, machine string, homes []api.Key, secrets string) error {
	all, err := c.Conn.Peer().Machines(ctx, &apiv1.MachinesRequest{})
	if err != nil || !slices.ContainsFunc(all.GetMachines(), func(m *apiv1.MachineInfo) bool { return m.GetName() == machine }) {
		return err // the removal refuses an unknown name
	}

	sayHomes(c, machine, homes)
	c.Term.Note(secrets)
	if !c.Term.Confirm(ctx, "Remove "+machine+" permanently?") {
		return &exit.Status{Code: exit.Error, Err: errors.New("nothing was changed")}
	}
	return nil
}
