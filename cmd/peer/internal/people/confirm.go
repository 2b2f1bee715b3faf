package people

import (
	"errors"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
)

func userConfirmCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "confirm NAME...", Short: "Let users and tokens log in again after a restore",
		Long: "A backup lacks later removals, so all users and tokens wait after `peer restore`. Check their roles and keys with\n" +
			"`peer user ls -o wide`, and confirm those that should still have access. The first confirmation takes root on a manager.",
		Example: "  peer user confirm alice ci recovery",
		RunE: func(cmd *cobra.Command, names []string) error {
			if len(names) == 0 {
				return errors.New("name the users and tokens to confirm; `peer user ls` lists them")
			}

			for _, name := range names {
				got, err := c.Conn.Peer().ChangeUser(cmd.Context(), &apiv1.ChangeUserRequest{Name: name, Confirm: true})
				if err != nil {
					return err
				}
				c.Term.Say("user/%s confirmed; roles: %s", name, text.Roles(got.GetUser().GetRoles()))
			}
			return nil
		},
	}
}
