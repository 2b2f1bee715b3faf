package people

import (
	"slices"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
)

// WhoamiCommand returns `peer whoami`.
func WhoamiCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "whoami", Short: "Show your name, your roles, and the context and namespace in use",
		Long:    "Print your name in the cluster. Your roles, the context and its default namespace go to the standard error output.",
		Example: "  peer whoami", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			got, err := c.Conn.Peer().Users(cmd.Context(), &apiv1.UsersRequest{})
			if err != nil {
				return err
			}

			name, roles := c.Conn.Author(), "those of root on "+got.GetView().GetMachine()
			if i := slices.IndexFunc(got.GetUsers(), (*apiv1.UserInfo).GetSelf); i >= 0 {
				name, roles = got.GetUsers()[i].GetName(), text.Roles(got.GetUsers()[i].GetRoles())
			}
			c.Term.Print(name + "\n")
			c.Term.Say("roles: %s", roles)

			current, _, err := c.Conn.Context()
			if current != "" {
				c.Term.Say("context: %s", current)
			}
			if namespace := c.Keys.Default(); namespace != "" {
				c.Term.Say("default namespace: %s", namespace)
			}
			return err
		},
	}
}
