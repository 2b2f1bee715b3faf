package people

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// rightOfVerb has the right that each command needs.
var rightOfVerb = map[string]string{
	"get": "read", "status": "read", "why": "read", "logs": "read", "history": "read",
	"apply": "change", "deploy": "change", "edit": "change", "delete": "change", "restart": "change", "rollback": "change",
	"exec": "enter", "cp": "enter", "forward": "enter", "reveal": "reveal",
	"invite": "manage", "upgrade": "manage", "backup": "manage", "audit": "audit", "erase": "erase",
}

// CanCommand returns `peer can`.
func CanCommand(c *command.Parts) *cobra.Command {
	verbs := strings.Join(slices.Sorted(maps.Keys(rightOfVerb)), ", ")
	var output string
	cmd := &cobra.Command{
		Use: "can USER COMMAND [OBJ]", Short: "Tell whether a user may do something, and why",
		Long: "Tell whether a user may run a command on an object as it is now, or else in the namespace of -n or the whole cluster.\n" +
			"The exit code is 1 if not. The commands are " + strings.Replace(verbs, " get,", "\nget,", 1) + ".",
		Example: "  peer can alice delete pod/web\n  peer can ci deploy deployment/shop/web",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 || len(args) > 3 {
				return fmt.Errorf("name a user, a command and an object: %s", cmd.UseLine())
			}
			req := &apiv1.CanRequest{User: args[0], Right: rightOfVerb[args[1]], ObjectNamespace: c.Keys.GivenNamespace()}
			if req.Right == "" {
				return fmt.Errorf("unknown command %q; ask about one of %s", args[1], verbs)
			}
			if len(args) == 3 {
				key, err := c.Keys.ParseKey(cmd.Context(), args[2])
				if err != nil {
					return err
				}
				req.ObjectKind, req.ObjectNamespace, req.ObjectName = key.Kind, key.Namespace, key.Name
			}

			got, err := c.Conn.Peer().Can(cmd.Context(), req)
			if err != nil {
				return err
			}
			if got.GetAllowed() {
				return c.Term.Show(got, output, "yes: "+got.GetReason()+"\n")
			}
			if err := c.Term.Show(got, output, "no: "+got.GetReason()+"\n"); err != nil {
				return err
			}
			return &exit.Status{Code: exit.Error}
		},
	}
	terminal.OutputFlag(cmd, &output)
	return cmd
}
