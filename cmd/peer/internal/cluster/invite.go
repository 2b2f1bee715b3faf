package cluster

import (
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
)

const inviteHelp = `Print the command to run on a new machine. It admits one machine, which joins through this peer, so this machine must
be running. If the new machine can reach no machine of the cluster, use --call.

With --call, this machine keeps calling until the other has joined, the token expires, or this peer restarts. After
the first invitation of a member, the cluster can't go back to a release without members.`

// InviteCommand returns `peer invite`.
func InviteCommand(c *command.Parts) *cobra.Command {
	ttl := time.Hour
	var note, call string
	var member bool
	cmd := &cobra.Command{
		Use: "invite", Short: "Print the command that adds a machine to the cluster",
		Long:    inviteHelp,
		Example: "  peer invite --ttl 30m\n  peer invite --member\n  peer invite --call 203.0.113.5",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := (command.Duration{To: &ttl}).AtMost("--ttl", 0); err != nil {
				return err
			}
			req := &apiv1.InviteRequest{TtlMs: ttl.Milliseconds(), Note: note, Member: member, Call: call}
			got, err := client.InviteMachine(cmd.Context(), c.Conn.Peer(), req)
			if err != nil {
				return err
			}
			c.Term.Print(got.GetJoinLine() + "\n")
			c.Term.Say("Run it as root on the new machine. It works once, within %s.", command.Duration{To: &ttl})
			return nil
		},
	}
	cmd.Flags().Var(command.Duration{To: &ttl}, "ttl", "how long the command is valid")
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	cmd.Flags().BoolVar(&member, "member", false, "invite a member, which runs pods but can't change the cluster")
	cmd.Flags().StringVar(&call, "call", "", "address at which this machine calls the new one, for a cluster behind a NAT")
	return cmd
}
